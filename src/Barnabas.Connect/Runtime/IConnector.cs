using Barnabas.Client;

namespace Barnabas.Connect.Runtime;

/// <summary>The states that an <see cref="InstanceRunner"/> reports.</summary>
internal enum InstancePhase
{
    Starting,
    Standby,
    Retrying,
    Stopped,
    Failed,
}

/// <summary>The work of a capture or a mirror, which an <see cref="InstanceRunner"/> starts while the instance is the active one.</summary>
internal interface IConnector
{
    /// <summary>Updates the status of this instance. <see cref="InstancePhase.Retrying"/> and a failure come with an error.</summary>
    void Report(InstancePhase phase, string? error = null);

    /// <summary>Returns the status as it is stored in the state topic.</summary>
    byte[] SerializeStatus();

    /// <summary>Runs until it is cancelled, Kafka fails or an operator is needed, and throws the reason.</summary>
    /// <param name="admin">A client of the cluster that has the state topic.</param>
    /// <param name="writer">The only writer that is not fenced.</param>
    /// <param name="state">Follows the state topic.</param>
    /// <param name="cancellationToken">Cancelled by a shutdown, or when another instance takes over.</param>
    Task RunActiveAsync(Admin admin, TransactionWriter writer, StateReader state, CancellationToken cancellationToken);
}
