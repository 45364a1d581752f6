using System.Globalization;
using System.Text.Json;
using Barnabas.Base;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Registry.Access;
using Barnabas.Registry.Rules;

namespace Barnabas.Registry.Http;

/// <summary>
/// The parameters and the body of an authenticated request. Invalid ones cause a <see cref="RegistryException"/>. Immutable.
/// </summary>
internal sealed class RegistryRequest(HttpContext http, SubjectPermissions permissions, ReadOnlyMemory<byte> body)
{
    private const string DefaultContext = ":.:",
        AnyContext = ":*:";

    public SubjectPermissions Permissions => permissions;

    public bool IncludesDeleted => HasFlag("deleted");

    /// <summary>Whether the caller may be one of Confluent's older Java clients, which fail on a field that they do not know.</summary>
    public bool RejectsNewFields =>
        http.Request.Headers.UserAgent.ToString().StartsWith("Java/", StringComparison.Ordinal)
        && !"true".Equals(http.Request.Headers["Confluent-Accept-Unknown-Properties"], StringComparison.OrdinalIgnoreCase);

    public static int ParseVersion(string text) =>
        text.Equals("latest", StringComparison.OrdinalIgnoreCase) ? Lookups.Latest
        : int.TryParse(text, CultureInfo.InvariantCulture, out var version) && version is > 0 or Lookups.Latest ? version
        : throw new RegistryException(RegistryError.InvalidVersion, $"'{text}' is not a version. Use a positive number, or 'latest'.");

    /// <summary>Validates the subject of a path, and authorizes an operation on it.</summary>
    public string Authorize(AclOperationCode operation, string text)
    {
        var subject = RemoveContext(text);
        if (subject.Length is 0 or > RegistryLimits.MaxNameLength || subject is "." or ".." || subject.Any(char.IsControl))
        {
            throw new RegistryException(
                RegistryError.InvalidSubject,
                $"A subject needs 1 to {RegistryLimits.MaxNameLength} characters without control characters, and cannot be '.' or '..'."
            );
        }

        permissions.Require(operation, subject);
        return subject;
    }

    public string? Find(string name) => http.Request.Query[name] is [{ Length: > 0 } value, ..] ? value : null;

    /// <summary>Combines the values of two repeated parameters.</summary>
    public (string? Key, string? Value)[] GetPairs(string first, string second) =>
        (http.Request.Query[first], http.Request.Query[second]) is var (keys, values) && keys.Count == values.Count
            ? [.. keys.Zip(values)]
            : throw new RegistryException(RegistryError.BadRequest, $"Each parameter {first} needs one parameter {second}.");

    /// <summary>Returns a parameter that is a subject or its prefix, or an empty text.</summary>
    public string GetSubject(string name) => RemoveContext(Find(name) ?? "");

    public bool HasFlag(string name) =>
        Find(name) is { } text && (bool.TryParse(text, out var isSet) ? isSet : throw Invalid(name, "true or false"));

    /// <summary>Returns -1 if the parameter is missing.</summary>
    public int GetNumber(string name) =>
        int.TryParse(Find(name) ?? "-1", CultureInfo.InvariantCulture, out var number) ? number : throw Invalid(name, "an integer");

    /// <summary>Applies the parameters <c>offset</c> and <c>limit</c>.</summary>
    public IEnumerable<T> Page<T>(IEnumerable<T> items) =>
        items.Skip(GetNumber("offset")).Take(GetNumber("limit") is >= 0 and var limit ? limit : int.MaxValue);

    public T ReadBody<T>(RegistryError error, Func<JsonElement, T> convert)
    {
        try
        {
            var json = body.Span is [0xEF, 0xBB, 0xBF, ..] ? body[3..] : body;
            var reader = new Utf8JsonReader(json.Span);
            for (var tokens = 1; reader.Read(); tokens++)
            {
                if (tokens > RegistryLimits.MaxBodyTokens)
                {
                    throw new MalformedException($"it has more than {RegistryLimits.MaxBodyTokens} JSON tokens");
                }
            }

            return SchemaJson.Read(json, convert);
        }
        catch (Exception e) when (e is MalformedException or JsonException)
        {
            throw new RegistryException(error, $"The request body is invalid: {e.Message}");
        }
    }

    // Another context has its own IDs, so ignoring it could return the wrong schema.
    private static string RemoveContext(string text)
    {
        var subject = text.Length >= 3 && text[..3] is DefaultContext or AnyContext ? text[3..] : text;
        return
            subject.StartsWith(SchemaKey.ContextPrefix, StringComparison.Ordinal)
            || subject.StartsWith(AnyContext, StringComparison.Ordinal)
            ? throw new RegistryException(
                RegistryError.InvalidSubject,
                $"'{text}' names a context, but only the default context is supported."
            )
            : subject;
    }

    private RegistryException Invalid(string name, string expected) =>
        new(RegistryError.BadRequest, $"The parameter {name} must be {expected}, not '{Find(name)}'.");
}
