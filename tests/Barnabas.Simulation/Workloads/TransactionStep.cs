using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Workloads;

/// <summary>One step of a client's transaction. Owned by the client.</summary>
internal abstract record TransactionStep
{
    /// <summary>Adds a partition to the transaction, as transaction version 1 requires.</summary>
    internal sealed record AddPartition(TopicModel Topic, int Partition) : TransactionStep
    {
        /// <inheritdoc/>
        public override string ToString() => $"adding {Topic.Name}-{Partition}";
    }

    /// <summary>Adds the group's offsets to the transaction, as transaction version 1 requires.</summary>
    internal sealed record AddOffsets : TransactionStep;

    /// <summary>Writes a batch. Retries send the same bytes.</summary>
    internal sealed record Write(TopicModel Topic, int Partition) : TransactionStep
    {
        public byte[]? Batch { get; set; }

        public string[] Values { get; set; } = [];

        /// <inheritdoc/>
        public override string ToString() => $"writing to {Topic.Name}-{Partition}";
    }

    /// <summary>Commits an offset of the group.</summary>
    internal sealed record Commit(int Partition, long Offset) : TransactionStep;

    /// <summary>Ends the transaction.</summary>
    internal sealed record End(bool IsCommit) : TransactionStep;
}
