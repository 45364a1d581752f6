using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Log.Directories;

namespace Barnabas.App.Start.FirstStart;

/// <summary>
/// Stops an empty node whose input describes another cluster, or another place for the data, than it would get. A node that has data only
/// logs the same findings, because its clients depend on it. Stateless.
/// </summary>
internal static class FirstStartGuard
{
    /// <exception cref="StartupException">The node has no data, and must not format its directories.</exception>
    public static void Check(ConfigInputs inputs, BrokerConfig config, Action<string> warn)
    {
        string[] directories = [.. config.LogDirs.Append(config.MetadataLogDir).Distinct()];
        var ignored = new IgnoredInput(inputs, config);
        string?[] findings =
        [
            config.HasPeers ? null : NamedPeers.Find(inputs, config, ignored, warn),
            ignored.FindDirectory(warn),
            ignored.FindFile(),
            TemporaryDirectories.FindErased(inputs, directories),
        ];
        var problems = findings.OfType<string>().ToList();
        if (problems.Count > 0 && !Array.Exists(directories, path => File.Exists(Path.Join(path, MetaProperties.FileName))))
        {
            throw new StartupException(string.Join('\n', problems));
        }

        problems.ForEach(warn);
        TemporaryDirectories.WarnAboutDefaults(directories, warn);
    }
}
