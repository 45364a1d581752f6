namespace Barnabas.Base.Seams;

/// <summary>
/// The seam to the second storage tier: a directory or a bucket. Keys use slashes as separators. Every call blocks, and reports a failure
/// with a <see cref="TieredStorageException"/>. A failed write or deletion may still take effect later. Thread-safe.
/// </summary>
public interface IObjectStore : IDisposable
{
    /// <summary>The directory or bucket, for messages. It contains no credentials.</summary>
    string Location { get; }

    /// <summary>
    /// Creates or replaces an object atomically, and returns once it is durable and its checksum has been verified. The source may be read
    /// several times, and its exceptions reach the caller unchanged.
    /// </summary>
    void Put(string key, IByteSource source, long length);

    /// <summary>Fills the buffer, or reads fewer bytes at the end of the object. A missing object is a failure.</summary>
    int Read(string key, long position, Span<byte> buffer);

    /// <summary>Returns the size of an object in bytes, or null if it does not exist.</summary>
    long? FindLength(string key);

    /// <summary>Deletes an object, if it exists, and the remains of its unfinished uploads.</summary>
    void Delete(string key);

    /// <summary>Returns all objects below a folder, which is empty or ends with a slash.</summary>
    IEnumerable<(string Key, long Length)> List(string folder);

    /// <summary>Like <see cref="List(string)"/>, for the keys whose first name after the folder matches.</summary>
    IEnumerable<(string Key, long Length)> List(string folder, Predicate<ReadOnlySpan<char>> isRelevant) =>
        List(folder).Where(each => isRelevant(each.Key[folder.Length..].Split('/', 2)[0]));

    /// <summary>Throws if the store announces that it will delete an object automatically.</summary>
    void VerifyPermanent(string key) { }
}

/// <summary>
/// Thrown when tiered storage is unavailable or has the wrong contents. It is not an <see cref="IOException"/>, so that it cannot take a
/// log directory offline.
/// </summary>
public sealed class TieredStorageException(string message) : Exception(message);
