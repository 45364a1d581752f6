using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Tiering.Stores;

/// <summary>
/// Stores each object as a file below a directory, which is usually a slower disk or a network mount. It keeps the files out of the page
/// cache. The directory must exist, so that a typo or a missing mount is an error. Immutable.
/// </summary>
internal sealed class DirectoryStore(IDisk disk, string root) : IObjectStore
{
    /// <summary>The length to which the store shortens the name of a folder.</summary>
    public const int MaxNameLength = 255;

    private const string PartialSuffix = ".partial";
    private const int BufferBytes = 1 << 20,
        MaxDirtyBytes = 16 << 20;

    /// <inheritdoc/>
    public string Location => root;

    public static DirectoryStore Create(BrokerConfig config, IDisk disk) =>
        config.Text(TierSettings.RootKey) is { } path
            ? new(disk, DirectoryPath.Normalize(path))
            : throw new StartupException($"an embedded broker cannot use {BucketSettings.NameKey}; set {TierSettings.RootKey} instead");

    /// <inheritdoc/>
    public void Put(string key, IByteSource source, long length)
    {
        var path = GetPath(key);

        // An empty object is complete from the start. Several brokers may create the same one concurrently.
        var written = length == 0 ? path : path + PartialSuffix;
        var buffer = BufferPool.RentUnpooled((int)Math.Min(length, BufferBytes));
        try
        {
            using var file = Call(() =>
            {
                RequireRoot();
                disk.CreateDirectory(Path.GetDirectoryName(path)!);
                return disk.Open(written, FileOpen.CreateOrTruncate);
            });
            var checksum = Copy(source, file, length, buffer);
            if (Call(() => ReadChecksum(file, buffer)) != checksum)
            {
                throw new TieredStorageException($"{written} does not contain the bytes that were written to it");
            }
        }
        finally
        {
            buffer.Release();
        }

        Call(() =>
        {
            if (written != path)
            {
                disk.Rename(written, path);
            }

            for (var folder = path; folder != root; )
            {
                disk.SyncDirectory(folder = Path.GetDirectoryName(folder)!);
            }
        });
    }

    /// <inheritdoc/>
    public int Read(string key, long position, Span<byte> buffer)
    {
        try
        {
            using var file = disk.Open(GetPath(key), FileOpen.Read);
            return file.ReadUncached(buffer, position);
        }
        catch (IOException e)
        {
            throw new TieredStorageException(e.Message);
        }
    }

    /// <inheritdoc/>
    public long? FindLength(string key) =>
        Call(() =>
        {
            using var file = disk.FileExists(GetPath(key)) ? disk.Open(GetPath(key), FileOpen.Read) : null;
            return file?.Length;
        });

    /// <inheritdoc/>
    public void Delete(string key) =>
        Call(() =>
        {
            var path = GetPath(key);
            if (Path.GetDirectoryName(path) is { } folder && disk.DirectoryExists(folder))
            {
                disk.Delete(path + PartialSuffix);
                disk.Delete(path);
                disk.SyncDirectory(folder);
            }
        });

    /// <inheritdoc/>
    public IEnumerable<(string Key, long Length)> List(string folder) => List(folder, _ => true);

    /// <inheritdoc/>
    public IEnumerable<(string Key, long Length)> List(string folder, Predicate<ReadOnlySpan<char>> isRelevant) =>
        Call(() =>
            {
                RequireRoot();
                return disk.DirectoryExists(GetPath(folder)) ? disk.List(GetPath(folder), isRelevant) : [];
            })
            .Where(entry => entry.IsDirectory || !entry.Name.EndsWith(PartialSuffix, StringComparison.Ordinal))
            .SelectMany(entry => entry.IsDirectory ? List($"{folder}{entry.Name}/") : [(folder + entry.Name, entry.Length)]);

    /// <inheritdoc/>
    public void Dispose() { }

    // Returns the checksum of the bytes.
    private static uint Copy(IByteSource source, IDiskFile file, long length, BufferLease buffer)
    {
        var checksum = 0u;
        for (var position = 0L; position < length; position += BufferBytes)
        {
            var count = source.Read(buffer.Span, position);
            checksum = Crc32C.Append(checksum, buffer.Span[..count]);
            Call(() =>
            {
                file.Write(buffer.Span[..count], position);
                if (position + count == length || (position + count) % MaxDirtyBytes == 0)
                {
                    file.Sync();
                    file.DropCachedPages();
                }
            });
        }

        return checksum;
    }

    private static uint ReadChecksum(IDiskFile file, BufferLease buffer)
    {
        var checksum = 0u;
        for (var position = 0L; file.ReadUncached(buffer.Span, position) is > 0 and var count; position += count)
        {
            checksum = Crc32C.Append(checksum, buffer.Span[..count]);
        }

        file.DropCachedPages();
        return checksum;
    }

    private static void Call(Action action) =>
        Call(() =>
        {
            action();
            return true;
        });

    private static T Call<T>(Func<T> action)
    {
        try
        {
            return action();
        }
        catch (IOException e)
        {
            throw new TieredStorageException(e.Message);
        }
    }

    private void RequireRoot()
    {
        if (!disk.DirectoryExists(root))
        {
            throw new TieredStorageException($"the directory {root} does not exist; create or mount it, or correct {TierSettings.RootKey}");
        }
    }

    // The longest topic names do not fit into a file name together with their IDs, which are at the end.
    private string GetPath(string key) =>
        Path.Join([root, .. key.Split('/').Select(name => name[Math.Max(0, name.Length - MaxNameLength)..])]);
}
