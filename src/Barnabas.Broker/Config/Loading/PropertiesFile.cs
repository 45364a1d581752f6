using Barnabas.Base.Text;

namespace Barnabas.Broker.Config.Loading;

/// <summary>Reads a properties file, and explains why a file cannot be read as one. Stateless.</summary>
internal static class PropertiesFile
{
    /// <summary>Returns the entries in file order.</summary>
    /// <param name="path">The file.</param>
    /// <param name="whatFor">The prefix for error messages.</param>
    /// <exception cref="StartupException">The file is missing, unreadable or not a properties file.</exception>
    public static List<PropertyEntry> Read(string path, string whatFor = "")
    {
        if (Directory.Exists(path))
        {
            throw new StartupException($"{whatFor}{path} is a directory, not a properties file");
        }

        try
        {
            var bytes = File.ReadAllBytes(path);
            return JavaProperties.KindOfOther(bytes, "log.dirs=/data") is { } kind ? throw new StartupException($"{whatFor}{path} is {kind}") : JavaProperties.Read(bytes);
        }
        catch (FormatException fault)
        {
            throw new StartupException($"{whatFor}{path}, {fault.Message}", fault);
        }
        catch (Exception fault) when (fault is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new StartupException($"{whatFor}{path} does not exist", fault);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{whatFor}{path} cannot be read: {fault.Message}", fault);
        }
    }
}
