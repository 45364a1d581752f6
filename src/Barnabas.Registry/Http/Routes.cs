using Barnabas.Cluster.Schemas;
using Barnabas.Registry.Rules;

namespace Barnabas.Registry.Http;

/// <summary>Maps methods and paths to their handlers. Owned by its request.</summary>
internal sealed class Routes(SchemaStore store, StoredSchemas stored, RegistryRequest request)
{
    private static readonly string[] Methods = ["GET", "POST", "PUT", "DELETE"];

    private ReadRoutes Reads => new(store, stored, request);

    private SubjectRoutes Subjects => new(store, stored, request, Reads);

    /// <summary>Serves a request. The target must not be decoded yet, because a subject may contain slashes and percent signs.</summary>
    public Task<Reply> RunAsync(string method, string target)
    {
        var text = target.Split('?')[0];
        var path = text.TrimStart('/').Split('/').Select(Uri.UnescapeDataString).ToArray();

        // An empty variable in a script must not turn a change to one subject into a global one.
        path = path is [.., ""] && method is "GET" or "POST" ? path[..^1] : path;
        return Find(method == "HEAD" ? "GET" : method, path)?.Invoke()
            ?? throw (
                Array.FindAll(Methods, other => Find(other, path) is not null) is [_, ..] allowed
                    ? new RegistryException(RegistryError.MethodNotAllowed, $"{text} supports only {string.Join(", ", allowed)}.")
                    : new RegistryException(RegistryError.UnknownPath, $"The registry has no path {text}.")
            );
    }

    private Func<Task<Reply>>? Find(string method, string[] path) =>
        (method, path) switch
        {
            ("GET", [] or [""]) => () => Task.FromResult(Reply.FromText("{}")),
            ("GET", ["contexts"]) => () => Task.FromResult(Reply.FromItems(["."])),
            ("GET", ["v1", "metadata", "id"]) => () => Task.FromResult(Reads.DescribeCluster()),
            ("GET", ["schemas"]) => Reads.ListSchemasAsync,
            ("GET", ["schemas", "types"]) => () => Task.FromResult(Reply.FromItems(SchemaParser.Types)),
            ("GET", ["schemas", "ids" or "guids", var id]) => () => Reads.GetSchemaAsync(id, isTextOnly: false),
            ("GET", ["schemas", "ids", var id, "schema"]) => () => Reads.GetSchemaAsync(id, isTextOnly: true),
            ("GET", ["schemas", "ids", var id, "subjects" or "versions"]) => () => Reads.ListUsesAsync(id, path[3] == "versions"),
            ("GET", ["subjects"]) => Reads.ListSubjectsAsync,
            ("GET", ["subjects", var name, "versions"]) => () => Reads.ListVersionsAsync(name),
            ("GET", ["subjects", var name, "versions", var version, "referencedby"]) => () => Reads.GetVersionAsync(name, version, path[4]),
            ("GET", ["subjects", _, "versions", _] or ["subjects", _, "versions", _, "schema"]) => Resolve(
                path[1],
                each => Reads.GetVersionAsync(each, path[3], path.ElementAtOrDefault(4)),
                path[3]
            ),
            ("GET", ["subjects", var name, "metadata"]) => Resolve(name, Reads.FindByMetadataAsync),
            ("POST", ["subjects", var name]) => Resolve(name, Subjects.LookUpAsync),
            ("POST", ["subjects", var name, "versions"]) => Resolve(name, Subjects.RegisterAsync),
            ("POST", ["compatibility", "subjects", var name, "versions"]) => Resolve(name, each => Subjects.CheckAsync(each, null)),
            ("POST", ["compatibility", "subjects", var name, "versions", var version]) => Resolve(name, each =>
                Subjects.CheckAsync(each, version)
            ),
            ("DELETE", ["subjects", var name]) => () => Subjects.DeleteAsync(name, null),
            ("DELETE", ["subjects", var name, "versions", var version]) => () => Subjects.DeleteAsync(name, version),
            ("GET", ["config" or "mode"] or ["config" or "mode", _]) => GetSetting(path).GetAsync,
            ("PUT", ["config" or "mode"] or ["config" or "mode", _]) => GetSetting(path).PutAsync,
            ("DELETE", ["config" or "mode"] or ["config" or "mode", _]) => GetSetting(path).DeleteAsync,
            _ => null,
        };

    // Only the routes of serializers follow a schedule topic to its target, so that a deletion cannot affect another subject.
    private Func<Task<Reply>> Resolve(string name, Func<string, Task<Reply>> serve, string version = "latest") =>
        async () =>
            await serve(
                request.Permissions.CanRead(name)
                    ? await ScheduleSubjects.ResolveAsync(store, name, RegistryRequest.ParseVersion(version) != Lookups.Latest)
                    : name
            );

    private SettingRoutes GetSetting(string[] path) =>
        new(store, request, path[0] == "mode" ? SchemaKey.Mode : SchemaKey.Config, path.ElementAtOrDefault(1));
}
