using System.Text;
using System.Text.Json.Nodes;

namespace Barnabas.App.Commands.Kubernetes;

/// <summary>A Kubernetes Secret with text values. Owned by one command.</summary>
/// <param name="name">The name of the Secret.</param>
/// <param name="stored">The object from the API server, or null if it does not exist.</param>
internal sealed class Secret(string name, JsonNode? stored)
{
    private const string ManagerLabel = "app.kubernetes.io/managed-by",
        Manager = "barnabas";

    public string Name => name;

    public bool Exists { get; } = stored is not null;

    public JsonNode Json { get; } =
        stored
        ?? new JsonObject
        {
            ["metadata"] = new JsonObject
            {
                ["name"] = name,
                ["labels"] = new JsonObject { [ManagerLabel] = Manager },
            },
            ["data"] = new JsonObject(),
        };

    /// <summary>Whether Barnabas has created the Secret, and so may change it.</summary>
    public bool IsManaged => (string?)Json["metadata"]?["labels"]?[ManagerLabel] == Manager;

    /// <summary>The value of a key.</summary>
    /// <exception cref="InvalidDataException">The Secret lacks the key.</exception>
    public string this[string key]
    {
        get =>
            (string?)Json["data"]?[key] is { } value
                ? Encoding.UTF8.GetString(Convert.FromBase64String(value))
                : throw new InvalidDataException($"the Secret {name} has no key '{key}'");
        set => Json["data"]![key] = Convert.ToBase64String(Encoding.UTF8.GetBytes(value));
    }
}
