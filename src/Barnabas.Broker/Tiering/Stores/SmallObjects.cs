using System.Globalization;
using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Tiering.Stores;

/// <summary>Reads and writes objects that contain a short ASCII text. Stateless; blocks.</summary>
internal static class SmallObjects
{
    private const int MaxBytes = 64;

    public static void WriteText(this IObjectStore store, string key, string text) =>
        store.Put(key, new MemorySource(Encoding.ASCII.GetBytes(text)), text.Length);

    /// <summary>Returns an object's text, or null if the object does not exist.</summary>
    public static string? FindText(this IObjectStore store, string key)
    {
        Span<byte> bytes = stackalloc byte[MaxBytes];
        return store.FindLength(key) is null ? null : Encoding.ASCII.GetString(bytes[..store.Read(key, 0, bytes)]);
    }

    /// <summary>Returns the number in an object, or null if the object does not exist.</summary>
    public static long? FindNumber(this IObjectStore store, string key) =>
        store.FindText(key) is not { } text ? null
        : long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number
        : throw new TieredStorageException($"{key} in {store.Location} does not contain a number; delete that object");

    /// <summary>Returns the keys below a folder, relative to that folder.</summary>
    public static List<string> ListNames(this IObjectStore store, string folder) =>
        [.. store.List(folder).Select(each => each.Key[folder.Length..])];

    public static void DeleteFolder(this IObjectStore store, string folder) =>
        store.ListNames(folder).ForEach(name => store.Delete(folder + name));
}
