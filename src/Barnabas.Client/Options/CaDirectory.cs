using System.Security.Cryptography;
using System.Text;

namespace Barnabas.Client.Options;

/// <summary>Reads a directory of trusted certificates, as <c>ssl.ca.location</c> may name one. Stateless.</summary>
internal static class CaDirectory
{
    private const int MaxFileBytes = 4 << 20;

    /// <summary>Returns the certificates of the directory as one PEM file.</summary>
    /// <exception cref="ArgumentException">The directory has no certificate.</exception>
    public static byte[] Read(string path)
    {
        // OpenSSL trusts only the files with hashed names, so another certificate in such a directory is not meant to be trusted.
        var files = Directory.GetFiles(path).Order(StringComparer.Ordinal).ToArray();
        var trusted = Array.Exists(files, HasHashedName) ? files.Where(HasHashedName) : files;
        var pem = string.Join('\n', trusted.SelectMany(ReadCertificates).Distinct(StringComparer.Ordinal));
        return pem.Length > 0
            ? Encoding.ASCII.GetBytes(pem)
            : throw new ArgumentException($"the directory {path} has no PEM certificate; add the CA's certificate, or specify its file");
    }

    private static bool HasHashedName(string file) =>
        Path.GetFileName(file).Split('.') is [{ Length: 8 } hash, { Length: > 0 } index]
        && hash.All(char.IsAsciiHexDigitLower)
        && index.All(char.IsAsciiDigit);

    private static List<string> ReadCertificates(string file)
    {
        List<string> certificates = [];
        for (var rest = ReadText(file).AsSpan(); PemEncoding.TryFind(rest, out var found); rest = rest[found.Location.End..])
        {
            if (rest[found.Label] is "CERTIFICATE")
            {
                certificates.Add(rest[found.Location].ToString());
            }
        }

        return certificates;
    }

    /// <summary>Skips pipes, which have no length, dangling links, and private keys that this user may not read.</summary>
    private static string ReadText(string file)
    {
        try
        {
            var target = File.ResolveLinkTarget(file, returnFinalTarget: true)?.FullName ?? file;
            return new FileInfo(target).Length is > 0 and <= MaxFileBytes ? File.ReadAllText(target) : "";
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
