using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>What another server is asked for. Immutable.</summary>
/// <param name="At">Its address, or a file.</param>
internal sealed record WebQuestion(Uri At)
{
    /// <summary>Whose certificates it may have; null for those of the machine.</summary>
    public AuthorityFile? Authorities { get; init; }

    /// <summary>The fields of a form that is sent to it, as they are on the wire; null to ask for a document.</summary>
    public string? Form { get; init; }

    /// <summary>Name and password to show it (RFC 7617), with a colon between them; null for none.</summary>
    public string? Credentials { get; init; }

    /// <summary>How long it may take to answer.</summary>
    public long AnswerMsMax { get; init; } = 10_000;
}
