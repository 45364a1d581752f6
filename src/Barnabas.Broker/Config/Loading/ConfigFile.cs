using Barnabas.Base.Text;

namespace Barnabas.Broker.Config.Loading;

/// <summary>Reads a properties file, and explains why a file cannot be read as one. Stateless.</summary>
internal static class ConfigFile
{
    /// <summary>Returns the entries in file order.</summary>
    /// <exception cref="StartupException">The file is missing, unreadable or not a properties file.</exception>
    public static List<PropertyEntry> Read(string path)
    {
        if (Directory.Exists(path))
        {
            throw new StartupException($"{path} is a directory, not a properties file");
        }

        try
        {
            // Scripts append ASCII lines to these files. In UTF-16, not every such line can be detected, and its setting would be ignored.
            return JavaProperties.Decode(path, File.ReadAllBytes(path), "log.dirs=/data", allowsUtf16: false);
        }
        catch (FormatException exception)
        {
            throw new StartupException(exception.Message, exception);
        }
        catch (Exception exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new StartupException($"{path} does not exist", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{path} cannot be read: {exception.Message}", exception);
        }
    }
}
