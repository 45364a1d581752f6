using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.Config;

/// <summary>The incidents after which the operator lets the capture continue, although consumers may lack changes. Immutable.</summary>
internal sealed class AcceptedRisks(string? list)
{
    public const string Key = "accepted.risks";

    public bool Contains(string id) => NamePattern.SplitList(list).Contains(id);

    /// <summary>Stops the capture unless the operator has accepted an incident.</summary>
    /// <param name="id">Identifies the incident, so that an entry never applies to a later one.</param>
    /// <param name="problem">Sentences that describe the incident and its other remedies.</param>
    /// <exception cref="ConnectException">The list lacks the incident.</exception>
    public void Require(string id, string problem)
    {
        if (!Contains(id))
        {
            throw new ConnectException($"{problem} To continue anyway, add {id} to {Key} in the capture's file.");
        }
    }
}
