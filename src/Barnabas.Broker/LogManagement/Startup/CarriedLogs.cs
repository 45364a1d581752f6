using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.LogManagement;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>
/// Orders the recovery threads' withdrawals with the replicas' new lists, so that no list brings a withdrawn log back. Any thread may use
/// it.
/// </summary>
/// <param name="file">The directory's list.</param>
/// <param name="listed">The logs that the file lists for this incarnation.</param>
/// <param name="deleted">Called on any thread when the file must be written again.</param>
internal sealed class CarriedLogs(SyncedLogsFile file, IEnumerable<(Uuid TopicId, int Partition)> listed, Action deleted) : ICarriedLogs
{
    private readonly Lock _lock = new();
    private volatile ImmutableHashSet<(Uuid TopicId, int Partition)> _logs = [.. listed];
    private bool _isDeleted;

    /// <inheritdoc/>
    public IReadOnlySet<(Uuid TopicId, int Partition)> Logs => _logs;

    /// <inheritdoc/>
    public void Withdraw(Uuid topicId, int partition)
    {
        lock (_lock)
        {
            if (!_logs.Contains((topicId, partition)))
            {
                return;
            }

            // Unlike a new list, a deletion needs no free space, and serves all withdrawals until the next list.
            if (!_isDeleted)
            {
                file.Delete();
                _isDeleted = true;
            }

            _logs = _logs.Remove((topicId, partition));
        }

        deleted();
    }

    /// <inheritdoc/>
    public bool TryInstall(IReadOnlySet<(Uuid TopicId, int Partition)> logs)
    {
        lock (_lock)
        {
            if (!ReferenceEquals(logs, _logs))
            {
                return false;
            }

            _isDeleted = false;
            file.Install();
            return true;
        }
    }
}
