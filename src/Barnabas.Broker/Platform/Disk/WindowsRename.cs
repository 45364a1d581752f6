using System.Runtime.InteropServices;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// Renames durably on Windows, which has no call to sync a directory. .NET's moves return before the change is on disk. Stateless; blocks.
/// </summary>
internal static partial class WindowsRename
{
    private const int ReplaceExisting = 1,
        CopyAllowed = 2,
        WriteThrough = 8;
    private const int FileNotFound = 2,
        PathNotFound = 3;

    /// <summary>Renames a file, replacing an existing one, or a directory.</summary>
    internal static void Run(string from, string to, bool isDirectory) =>
        Run(Path.GetFullPath(from), Path.GetFullPath(to), isDirectory, MoveFile);

    /// <summary>Renames full paths with the given <c>MoveFileEx</c>, and throws its error with the HRESULT that .NET would use.</summary>
    internal static void Run(string from, string to, bool isDirectory, Func<string, string, int, bool> move)
    {
        if (move(Extend(from), Extend(to), WriteThrough | (isDirectory ? 0 : ReplaceExisting | CopyAllowed)))
        {
            return;
        }

        var error = Marshal.GetLastPInvokeError();
        var text = $"cannot move {from} to {to}: {Marshal.GetPInvokeErrorMessage(error)}";
        throw error switch
        {
            FileNotFound => new FileNotFoundException(text, from),
            PathNotFound => new DirectoryNotFoundException(text),
            _ => new IOException(text, unchecked((int)0x80070000) | error),
        };
    }

    // Without the prefix, a path is limited to 260 characters, which a long topic name exceeds.
    private static string Extend(string path) =>
        path is ['\\', '\\', '?' or '.', '\\', ..] ? path
        : path is ['\\', '\\', .. var share] ? $@"\\?\UNC\{share}"
        : $@"\\?\{path}";

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool MoveFile(string from, string to, int flags);
}
