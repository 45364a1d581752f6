using Barnabas.Client.Administering;
using Barnabas.Operations.Text;
using Barnabas.Operations.Topics;
using Barnabas.WebConsole.Pages;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Changes;

/// <summary>Sets and removes one configuration key of a topic or a broker. Stateless.</summary>
internal static class ConfigChanges
{
    public static Task<Change> SetForTopicAsync(Visit visit)
    {
        var topic = visit.Require("topic");
        return SetAsync(visit, ConfigResource.Topic(topic), $"topic:{topic}", new(topic, Links.To("topic-config", ("topic", topic))));
    }

    public static Task<Change> SetForBrokerAsync(Visit visit)
    {
        var id = visit.RequireNumber("broker");
        return SetAsync(visit, ConfigResource.Broker(id), "the cluster", new($"Broker {id}", Links.To("broker-config", ("broker", id))));
    }

    private static async Task<Change> SetAsync(Visit visit, ConfigResource resource, string aclResource, Link parent)
    {
        var kind = resource.Kind.ToString().ToLowerInvariant();
        var key = visit.Require("key");
        var entries = await visit.RequireAsync(
            new($"the configuration of {kind} {resource.Name}", $"DescribeConfigs on {aclResource}"),
            token => visit.Admin.Configs.DescribeAsync(resource, broker: null, token, includesDocumentation: true)
        );
        var entry = entries.FirstOrDefault(each => each.Name == key && !each.IsSensitive)
            ?? throw new PageException(StatusCodes.Status404NotFound, $"The {kind} has no key {key} that the console can change.");

        async Task<ChangePlan> PlanAsync()
        {
            var isGlobal = visit.Has("all") && resource.Kind == ConfigKind.Broker;
            var (target, name) = isGlobal ? (ConfigResource.AllBrokers, "all") : (resource, resource.Name);
            var changes = new Dictionary<string, string?> { [key] = visit.Has("unset") ? null : visit.Get("value")?.Trim() ?? "" };
            var plan = new ConfigPlan(target, changes);
            await plan.ValidateAsync(visit.Visitor.Operator, visit.CancellationToken);
            var command = changes[key] is { } value
                ? new ShellCommand("config set", kind, name, $"{key}={value}")
                : new("config unset", kind, name, key);
            return new ChangePlan(visit.Format(command), async () =>
            {
                await plan.ExecuteAsync(visit.Visitor.Operator, CancellationToken.None);
                return new(changes[key] is null ? $"Removed the override of {key}" : $"Set {key} to '{changes[key]}'");
            })
            {
                StateWarnings = plan.Warnings,
                Details = new Grid(
                    "Plan",
                    ["Key", "Current value", "New value"],
                    [
                        [Cell.Code(key), Cell.Code(entry.Value), changes[key] is null ? Cell.Muted("inherited") : Cell.Code(changes[key])],
                    ]
                ),
                Warning = plan.ChangesRetention
                    ? "Brokers delete the records that the new value does not retain, and that cannot be undone."
                    : null,
            };
        }

        return new Change("Change configuration", parent, $"AlterConfigs on {aclResource}", PlanAsync)
        {
            IsReviewed = true,
            Fields =
            [
                new("value", key) { Value = entry.Value, Hint = ConfigGrid.Describe(entry) },
                new("unset", "Remove the override instead, and inherit the value", FieldKind.Checkbox),
                .. resource.Kind == ConfigKind.Broker
                    ? [new("all", "Change the default of all brokers instead", FieldKind.Checkbox)]
                    : (Field[])[],
            ],
        };
    }
}
