using Barnabas.Cluster.Topics;

namespace Barnabas.Cluster.Transactions;

/// <summary>Identifies the transaction state topic.</summary>
public static class TransactionPartition
{
    public const string Topic = TopicNames.TransactionState;
}
