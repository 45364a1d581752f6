namespace Barnabas.Client.Reading;

/// <summary>The labels of records whose transaction is not committed. They are also values in JSON output. Stateless.</summary>
internal static class TransactionLabels
{
    public const string Aborted = "aborted",
        Unresolved = "unresolved";
}
