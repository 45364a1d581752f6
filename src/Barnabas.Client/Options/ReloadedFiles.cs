using System.Security.Cryptography;

namespace Barnabas.Client.Options;

/// <summary>
/// A value that is created from certificate files, and again whenever their contents change. Unusable contents leave the previous value in
/// use, because a renewal may be in progress. Thread-safe.
/// </summary>
/// <typeparam name="T">The type of the value.</typeparam>
internal sealed class ReloadedFiles<T>
    where T : class
{
    private readonly Lock _lock = new();
    private readonly string?[] _paths;
    private readonly Func<byte[][], T> _create;
    private readonly Action<string>? _warn;
    private byte[][] _contents;
    private volatile T _value;
    private string? _problem;

    /// <summary>Reads the files, and throws if they are unusable.</summary>
    /// <param name="paths">The files. Null stands for an empty file.</param>
    /// <param name="create">Creates the value from the contents, or throws <see cref="ArgumentException"/>.</param>
    /// <param name="warn">Receives each later problem once.</param>
    public ReloadedFiles(string?[] paths, Func<byte[][], T> create, Action<string>? warn)
    {
        _paths = Array.ConvertAll(paths, path => path is null ? null : Path.GetFullPath(path));
        (_create, _warn) = (create, warn);
        _contents = Array.ConvertAll(paths, _ => Array.Empty<byte>());
        _contents = ReadAll();
        _value = create(_contents);
    }

    /// <summary>The value as of the last check.</summary>
    public T Latest => _value;

    /// <summary>Checks the files, and returns the current value. Blocks.</summary>
    public T Get()
    {
        lock (_lock)
        {
            try
            {
                var contents = ReadAll();
                if (!contents.Zip(_contents).All(pair => pair.First.AsSpan().SequenceEqual(pair.Second)))
                {
                    _contents = contents;
                    _value = _create(contents);
                }

                _problem = null;
            }
            catch (Exception error)
                when (error is IOException or UnauthorizedAccessException or ArgumentException or CryptographicException)
            {
                if (_problem != error.Message)
                {
                    _problem = error.Message;
                    _warn?.Invoke($"keeping the previous certificates: {error.Message}");
                }
            }

            return _value;
        }
    }

    private byte[][] ReadAll() => [.. Enumerable.Range(0, _paths.Length).Select(Read)];

    private byte[] Read(int index)
    {
        if (_paths[index] is not { } path)
        {
            return _contents[index];
        }

        if (Directory.Exists(path))
        {
            return CaDirectory.Read(path);
        }

        // On Windows, a stricter sharing mode would make a concurrent renewal fail.
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        using var bytes = new MemoryStream();
        file.CopyTo(bytes);

        // A pipe can be read only once.
        _paths[index] = file.CanSeek ? path : null;
        return bytes.ToArray();
    }
}
