using System.Text.Json;

namespace Barnabas.Broker.Security.Audit;

/// <summary>
/// Something that the audit tells: who tried what, and what became of it. Events that are equal are told together. Immutable.
/// </summary>
/// <param name="Outcome"><c>denied</c>, <c>allowed</c>, <c>would be denied</c> or <c>login failed</c>.</param>
/// <param name="Principal">Who, as he is known; for a log-in the name that he claimed.</param>
/// <param name="Host">The address that it came from.</param>
/// <param name="Api">The request's API, or the mechanism of a log-in.</param>
/// <param name="Operation">What he wanted to do; for a log-in why it failed.</param>
/// <param name="Resource">The kind of thing that he wanted to do it with, or null.</param>
/// <param name="Name">Its name, or null.</param>
internal readonly record struct AuditEvent(
    string Outcome, string Principal, string Host, string Api, string Operation, string? Resource, string? Name)
{
    /// <summary>Writes its fields, escaped as JSON has it.</summary>
    public void Write(Utf8JsonWriter json, long times)
    {
        var isLogin = Resource is null;
        json.WriteString("outcome", Outcome);
        json.WriteString("principal", Principal);
        json.WriteString("host", Host);
        json.WriteString(isLogin ? "mechanism" : "api", Api);
        json.WriteString(isLogin ? "reason" : "operation", Operation);
        if (!isLogin)
        {
            json.WriteString("resource", Resource);
            json.WriteString("name", Name);
        }

        if (times > 1)
        {
            json.WriteNumber("times", times);
        }
    }

    /// <summary>For people: <c>User:bob from 10.0.0.7 was denied Write on Topic orders (Produce)</c>.</summary>
    public override string ToString() => Resource is null
        ? $"\"{Escaped(Principal)}\" from {Host} could not log in with {Api}: {Escaped(Operation)}"
        : $"{Escaped(Principal)} from {Host}: {Operation} on {Resource} {Escaped(Name!)} {Outcome} ({Api})";

    // Names come from strangers, and a line of the log must stay one.
    private static string Escaped(string text) => JsonEncodedText.Encode(text).ToString();
}
