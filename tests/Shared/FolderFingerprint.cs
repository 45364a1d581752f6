using System.Security.Cryptography;

namespace Barnabas.Shared;

/// <summary>Fingerprints the contents of a folder, so that tests can detect changes. Stateless.</summary>
public static class FolderFingerprint
{
    /// <summary>
    /// Returns a line for each directory and file, with the file's length and hash. Returns no lines if the folder does not exist.
    /// </summary>
    public static IReadOnlyList<string> Compute(string folder) =>
        !Directory.Exists(folder)
            ? []
            : LiveFolder.Read(() =>
                Directory
                    .EnumerateFileSystemEntries(folder, "*", SearchOption.AllDirectories)
                    .Order(StringComparer.Ordinal)
                    .Select(path => Directory.Exists(path) ? $"{path}/" : $"{path} {GetLengthAndHash(path)}")
                    .ToList()
            );

    private static string GetLengthAndHash(string path)
    {
        using var file = File.OpenRead(path);
        return $"{file.Length} {Convert.ToHexString(SHA256.HashData(file))}";
    }
}
