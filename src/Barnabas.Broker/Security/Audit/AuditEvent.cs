using System.Text.Json;

namespace Barnabas.Broker.Security.Audit;

/// <summary>An authorization decision or a failed authentication. Equal events are aggregated. Immutable.</summary>
/// <param name="Outcome"><c>denied</c>, <c>allowed</c>, <c>would be denied</c> or <c>login failed</c>.</param>
/// <param name="Principal">The principal, or the claimed user name of a failed authentication.</param>
/// <param name="Host">The client's address.</param>
/// <param name="Api">The request's API, or the authentication mechanism.</param>
/// <param name="Operation">The ACL operation, or the reason why authentication failed.</param>
/// <param name="Resource">The resource type; null for an authentication.</param>
/// <param name="Name">The resource name; null for an authentication.</param>
internal readonly record struct AuditEvent(
    string Outcome,
    string Principal,
    string Host,
    string Api,
    string Operation,
    string? Resource,
    string? Name
)
{
    /// <summary>Writes the event's fields as JSON properties.</summary>
    public void Write(Utf8JsonWriter json, long times)
    {
        var isAuthentication = Resource is null;
        json.WriteString("outcome", Outcome);
        json.WriteString("principal", Principal);
        json.WriteString("host", Host);
        json.WriteString(isAuthentication ? "mechanism" : "api", Api);
        json.WriteString(isAuthentication ? "reason" : "operation", Operation);
        if (!isAuthentication)
        {
            json.WriteString("resource", Resource);
            json.WriteString("name", Name);
        }

        if (times > 1)
        {
            json.WriteNumber("times", times);
        }
    }

    /// <summary>Formats the event for the log, for example <c>User:bob from 10.0.0.7: Write on Topic orders denied (Produce)</c>.</summary>
    public override string ToString() =>
        Resource is null
            ? $"\"{Escape(Principal)}\" from {Host} failed to authenticate with {Api}: {Escape(Operation)}"
            : $"{Escape(Principal)} from {Host}: {Operation} on {Resource} {Escape(Name!)} {Outcome} ({Api})";

    // Names are untrusted input, and must not inject line breaks into the log.
    private static string Escape(string text) => JsonEncodedText.Encode(text).ToString();
}
