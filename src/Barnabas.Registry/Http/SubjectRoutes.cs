using System.Text.Json;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Registry.Rules;
using Barnabas.Schemas;

namespace Barnabas.Registry.Http;

/// <summary>Serves the requests that send a schema to a subject, or delete from it. Owned by its request.</summary>
internal sealed class SubjectRoutes(SchemaStore store, StoredSchemas stored, RegistryRequest request, ReadRoutes reads)
{
    public async Task<Reply> RegisterAsync(string name)
    {
        var create = ReadCandidate(AclOperationCode.Write, name);

        // Clients send -1 or 0 for "none".
        var numbers = request.ReadBody(RegistryError.InvalidSchema, body => new RequestedNumbers(
            body.FindInt("id") is > 0 and var id ? id : null,
            body.FindInt("version") is > 0 and var version ? version : null,
            Guid.TryParse(body.FindString("guid"), out var guid) ? guid : null
        ));
        var (state, registered, descriptor) = await store.WriteAsync(change =>
        {
            var candidate = create(change.State, change.Deadline);
            candidate.AllowsOpaque = request.HasFlag("force") && change.State.GetMode(candidate.Subject) == Settings.Import;
            var version = new Registration(change, candidate, numbers).Decide();
            if (numbers.Id is not null && change.ListRecords() is not [])
            {
                // All subjects share the IDs, so the owner of one must not exhaust them, or reuse a deleted one.
                request.Permissions.Require(AclOperationCode.Alter, null);
            }

            return (change.State, version, candidate.Descriptor);
        });

        // No client may miss the metadata or the rules, because they can require encryption.
        return request.RejectsNewFields && registered.ReadContent() is { Metadata: null, RuleSet: null }
            ? Reply.FromFields(json => json.WriteNumber("id", registered.Id))
            : await reads.DescribeAsync(state, registered, descriptor);
    }

    public async Task<Reply> LookUpAsync(string name)
    {
        var create = ReadCandidate(AclOperationCode.Describe, name);
        var state = await store.ReadAsync();
        var (version, descriptor) = await store.ParseAsync(deadline =>
        {
            var candidate = create(state, deadline);
            var found = candidate.FindIn(state.GetVersions(candidate.Subject, request.IncludesDeleted))
                ?? throw new RegistryException(
                    RegistryError.SchemaNotFound,
                    $"The subject '{candidate.Subject}' does not have this schema."
                );
            return (found, candidate.Descriptor);
        });
        return await reads.DescribeAsync(state, version, descriptor);
    }

    public async Task<Reply> CheckAsync(string name, string? versionText)
    {
        var create = ReadCandidate(AclOperationCode.Describe, name);
        int? number = versionText is null ? null : RegistryRequest.ParseVersion(versionText);
        var state = await store.ReadAsync();
        var problems = await store.ParseAsync(deadline =>
        {
            var candidate = create(state, deadline);
            candidate.Validate();

            // Any schema can be the first of a subject.
            var isEmpty = !state.ListVersions(candidate.Subject, includesDeleted: false).Any();
            return candidate.FindIncompatibilities(
                number is null || (number == Lookups.Latest && isEmpty)
                    ? null
                    : state.GetVersion(candidate.Subject, number.Value, includesDeleted: false)
            );
        });
        return Reply.FromFields(json =>
        {
            json.WriteBoolean("is_compatible", problems is []);
            if (request.HasFlag("verbose"))
            {
                json.WriteStartArray("messages");
                problems.ForEach(json.WriteStringValue);
                json.WriteEndArray();
            }
        });
    }

    public Task<Reply> DeleteAsync(string name, string? versionText)
    {
        var (subject, isPermanent) = (request.Authorize(AclOperationCode.Alter, name), request.HasFlag("permanent"));
        if (versionText is null)
        {
            return store.WriteAsync(change => Reply.FromItems(Deletion.DeleteSubject(change, subject, isPermanent)));
        }

        // The first attempt fixes the number, or a retry of "latest" would delete a second version.
        var number = RegistryRequest.ParseVersion(versionText);
        return store.WriteAsync(change => Reply.FromText($"{number = Deletion.DeleteVersion(change, subject, number, isPermanent)}"));
    }

    private static bool IsAnnotation(SchemaContent content) => content is { Text: "" } and not { Metadata: null, RuleSet: null };

    private static SchemaContent ReadContent(JsonElement body) =>
        body.FindString("schema") is null && SchemaContent.Read(body, "") is var content && IsAnnotation(content)
            ? content
            : SchemaContent.Read(body);

    /// <summary>Gives the latest schema to a request that has only metadata or rules.</summary>
    private static SchemaContent Complete(SchemaContent sent, SchemaState state, string subject)
    {
        if (!IsAnnotation(sent))
        {
            return sent;
        }

        var latest = state.ListVersions(subject, includesDeleted: false).FirstOrDefault()?.ReadContent()
            ?? throw new InvalidSchemaException($"the first version of '{subject}' needs the field 'schema'");
        return latest with { Metadata = sent.Metadata ?? latest.Metadata, RuleSet = sent.RuleSet ?? latest.RuleSet };
    }

    private Func<SchemaState, CancellationToken, Candidate> ReadCandidate(AclOperationCode operation, string name)
    {
        var (subject, normalizes) = (request.Authorize(operation, name), request.HasFlag("normalize"));
        var content = request.ReadBody(RegistryError.InvalidSchema, ReadContent);
        if (
            content.References.Length > SchemaLimits.MaxReferences
            || content.References.Select(each => each.Name).Append(content.Type).Any(each => each.Length > RegistryLimits.MaxNameLength)
        )
        {
            throw new InvalidSchemaException(
                $"a schema may have {SchemaLimits.MaxReferences} references, with names of {RegistryLimits.MaxNameLength} characters"
            );
        }

        content = content with
        {
            References = Array.ConvertAll(content.References, each =>
                each with
                {
                    Subject = request.Authorize(AclOperationCode.Describe, each.Subject),
                }
            ),
        };
        return (state, deadline) => new(state, stored, subject, Complete(content, state, subject), normalizes, deadline);
    }
}
