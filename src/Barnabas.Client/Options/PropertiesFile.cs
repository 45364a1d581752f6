using Barnabas.Base.Text;

namespace Barnabas.Client.Options;

/// <summary>Reads a file such as <c>client.properties</c>, in the encodings that editors commonly use. Stateless.</summary>
internal static class PropertiesFile
{
    private const int MaxBytes = 4 << 20;

    /// <summary>Returns the last entry of each key with its value trimmed, as Kafka's clients do.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="ArgumentException">The file is not a properties file.</exception>
    public static List<PropertyEntry> Read(string path) =>
        [.. ReadAll(path).GroupBy(entry => entry.Key).Select(group => group.Last()).OrderBy(entry => entry.Line)];

    /// <summary>Returns every entry with its value trimmed, including those that a later line overrides.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="ArgumentException">The file is not a properties file.</exception>
    public static List<PropertyEntry> ReadAll(string path)
    {
        List<PropertyEntry> entries;
        try
        {
            entries = JavaProperties.Decode(path, ReadBytes(path), "bootstrap.servers=localhost:9092");
        }
        catch (FormatException error)
        {
            throw new ArgumentException(error.Message, error);
        }

        if (entries.Exists(entry => entry.Key.StartsWith("-----BEGIN", StringComparison.Ordinal)))
        {
            // A warning about each unknown line would leak the private key.
            throw new ArgumentException(
                $"{path} is a key or a certificate; specify a properties file with lines such as ssl.certificate.location={path}"
            );
        }

        return entries.ConvertAll(entry => entry with { Value = entry.Value.Trim() });
    }

    /// <summary>Applies the entries of a file.</summary>
    /// <exception cref="ArgumentException">An entry is invalid. The message names its line.</exception>
    public static void Apply(string path, IEnumerable<PropertyEntry> entries, ClientOptions options)
    {
        foreach (var entry in entries)
        {
            try
            {
                options.Set(entry.Key, entry.Value);
            }
            catch (ArgumentException error)
            {
                throw new ArgumentException($"{path}, line {entry.Line}: {error.Message}", error);
            }
        }
    }

    // Read in chunks up to a limit, because pipes and devices have no length, and some never end.
    private static byte[] ReadBytes(string path)
    {
        if (Directory.Exists(path))
        {
            throw new IOException($"{path} is a directory; specify a properties file");
        }

        using var file = File.OpenRead(path);
        using var bytes = new MemoryStream();
        Span<byte> chunk = stackalloc byte[4096];
        while (file.Read(chunk) is > 0 and var count)
        {
            bytes.Write(chunk[..count]);
            if (bytes.Length > MaxBytes)
            {
                throw new ArgumentException($"{path} is larger than {MaxBytes >> 20} MiB; specify a properties file");
            }
        }

        return bytes.ToArray();
    }
}
