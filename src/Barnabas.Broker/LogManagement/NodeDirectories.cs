using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement;

/// <summary>The locked data directories of a node. Owned by the caller that starts and stops the node.</summary>
internal sealed class NodeDirectories : IDisposable
{
    /// <summary>The directory of the metadata log; one of <see cref="Logs"/> unless <c>metadata.log.dir</c> names a separate one.</summary>
    public required LogDirectory Metadata { get; init; }

    /// <summary>The usable directories of <c>log.dirs</c>, in their configured order.</summary>
    public required IReadOnlyList<LogDirectory> Logs { get; init; }

    /// <summary>The directories of <c>log.dirs</c> whose disk failed, by path.</summary>
    public IReadOnlyDictionary<string, IOException> Offline { get; init; } = new Dictionary<string, IOException>();

    /// <summary>The broker epoch at the last shutdown; -1 unless all directories were closed cleanly in the same epoch.</summary>
    public long PreviousBrokerEpoch =>
        Offline.Count == 0 && Logs.Select(d => d.PreviousBrokerEpoch).Distinct().Count() == 1 ? Logs[0].PreviousBrokerEpoch : -1;

    /// <summary>
    /// Writes the clean shutdown marker to the given directories, and to the metadata directory if it is not a log directory. If a write
    /// fails, that directory is passed to <paramref name="failed"/> and recovered at the next startup; the others are still marked.
    /// </summary>
    public void CloseClean(IReadOnlyList<LogDirectory> clean, long brokerEpoch, Action<LogDirectory, IOException> failed)
    {
        foreach (var directory in clean.Append(Metadata).Where(d => clean.Contains(d) || !Logs.Contains(d)).Distinct())
        {
            try
            {
                directory.CloseClean(brokerEpoch);
            }
            catch (IOException e)
            {
                failed(directory, e);
            }
        }
    }

    /// <summary>Releases all locks without writing clean shutdown markers.</summary>
    public void Dispose()
    {
        foreach (var directory in Logs.Append(Metadata).Distinct())
        {
            directory.Dispose();
        }
    }
}
