using Barnabas.Base.Text;

namespace Barnabas.Broker.Config.Loading;

/// <summary>Reads a properties file, and explains why a file cannot be read as one. Stateless.</summary>
internal static class PropertiesFile
{
    /// <summary>Returns the entries in file order.</summary>
    /// <param name="path">The file.</param>
    /// <param name="messagePrefix">The prefix for error messages.</param>
    /// <exception cref="StartupException">The file is missing, unreadable or not a properties file.</exception>
    public static List<PropertyEntry> Read(string path, string messagePrefix = "")
    {
        if (Directory.Exists(path))
        {
            throw new StartupException($"{messagePrefix}{path} is a directory, not a properties file");
        }

        try
        {
            var bytes = File.ReadAllBytes(path);
            return JavaProperties.DescribeUnsupportedEncoding(bytes, "log.dirs=/data") is { } kind
                ? throw new StartupException($"{messagePrefix}{path} is {kind}")
                : JavaProperties.Read(bytes);
        }
        catch (FormatException exception)
        {
            throw new StartupException($"{messagePrefix}{path}, {exception.Message}", exception);
        }
        catch (Exception exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new StartupException($"{messagePrefix}{path} does not exist", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{messagePrefix}{path} cannot be read: {exception.Message}", exception);
        }
    }
}
