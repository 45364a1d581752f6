namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>Sentences that several errors share. Stateless.</summary>
internal static class Remedies
{
    public const string Reset = "Run 'barnabas capture reset FILE --to snapshot --execute' to read the tables again.";
}
