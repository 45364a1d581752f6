namespace Barnabas.App;

/// <summary>Creates files that only their owner can read, from the moment of their creation. Stateless.</summary>
internal static class PrivateFile
{
    /// <summary>Writes a new file.</summary>
    /// <exception cref="IOException">The file exists or cannot be written.</exception>
    public static void Write(string file, string text)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        using var writer = new StreamWriter(file, options);
        writer.Write(text);
    }
}
