namespace Barnabas.Cluster.Transactions;

/// <summary>Identifies the transaction state topic.</summary>
public static class TransactionPartition
{
    public const string Topic = "__transaction_state";
}
