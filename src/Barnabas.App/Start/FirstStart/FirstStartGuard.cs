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
        string[] stores = TierSettings.IsEnabled(config) && config.Text(TierSettings.RootKey) is { } root ? [Path.GetFullPath(root)] : [];
        var ignored = new IgnoredInput(inputs, config);
        string?[] findings =
        [
            config.HasPeers ? null : NamedPeers.Find(inputs, config, ignored, warn),
            ignored.FindDirectory(warn),
            ignored.FindFile(),
            .. TemporaryDirectories.ListErased(inputs, [.. directories, .. stores]),
        ];
        var problems = findings.OfType<string>().ToList();
        if (problems.Count > 0 && !Array.Exists(directories, path => File.Exists(Path.Join(path, MetaProperties.FileName))))
        {
            throw new StartupException(string.Join('\n', problems));
        }

        problems.AddRange(directories.Select(path => TemporaryDirectories.FindHiddenVolume(path, Mount.Find)).OfType<string>());
        problems.ForEach(warn);
        TemporaryDirectories.WarnAboutDefaults(directories, warn);
    }
}
