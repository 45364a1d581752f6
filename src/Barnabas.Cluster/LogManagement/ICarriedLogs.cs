using Barnabas.Base;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// The synced logs of one directory that this incarnation has listed before their recovery. Any thread may use it. Its methods block, and
/// throw <see cref="IOException"/>.
/// </summary>
public interface ICarriedLogs
{
    /// <summary>The logs that are not withdrawn. A withdrawal replaces the set.</summary>
    IReadOnlySet<(Uuid TopicId, int Partition)> Logs { get; }

    /// <summary>Removes a log from the directory's list durably, if it is in <see cref="Logs"/>.</summary>
    void Withdraw(Uuid topicId, int partition);

    /// <summary>Installs the prepared list and returns true, unless <see cref="Logs"/> has changed since it was this set.</summary>
    bool TryInstall(IReadOnlySet<(Uuid TopicId, int Partition)> logs);
}
