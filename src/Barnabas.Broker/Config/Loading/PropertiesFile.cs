using Barnabas.Base.Text;

namespace Barnabas.Broker.Config.Loading;

/// <summary>Reads a properties file, and says in one sentence why something else is none. Stateless.</summary>
internal static class PropertiesFile
{
    /// <summary>The entries, in the order of the file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="whatFor">What a message begins with.</param>
    /// <exception cref="StartupException">It is not there, cannot be read, or holds no properties.</exception>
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
            throw new StartupException($"{whatFor}{path} is not there", fault);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"{whatFor}{path} cannot be read: {fault.Message}", fault);
        }
    }
}
