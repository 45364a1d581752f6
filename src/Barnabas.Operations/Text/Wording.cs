using Barnabas.Client;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Operations.Text;

/// <summary>Formats counts and lists for the messages of operations. Stateless.</summary>
internal static class Wording
{
    /// <summary>Returns <c>1 replica</c> or <c>2 replicas</c>.</summary>
    public static string Count(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";

    /// <summary>Returns the first few items, and the number of the others.</summary>
    public static string List<T>(IEnumerable<T> items, int maxListed = 3)
    {
        var all = items.ToList();
        return string.Join(", ", all.Take(maxListed)) + (all.Count > maxListed ? $" and {all.Count - maxListed} more" : "");
    }

    /// <summary>Returns Kafka's name for one of the two SCRAM mechanisms.</summary>
    public static string ScramName(SaslMechanism mechanism) =>
        (mechanism == SaslMechanism.ScramSha256 ? ScramHash.Sha256 : ScramHash.Sha512).Name;
}
