using Barnabas.Client.Scheduling;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Schedules;
using Barnabas.WebConsole.Pages;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Changes;

/// <summary>Cancels, commits and rolls back the scheduled records that have a name. Stateless.</summary>
internal static class ScheduleChanges
{
    public static async Task<Change> ResolveAsync(Visit visit)
    {
        var topic = await visit.RequireTopicAsync();
        var action = visit.Require("action");
        var id = visit.Require("id");
        var (title, effect) = action switch
        {
            ScheduleHeaders.Cancel => ("Cancel records", "drops every waiting, held and parked record"),
            ScheduleHeaders.Commit => ("Commit records", "releases, when it is due, every held and parked record"),
            ScheduleHeaders.Rollback => ("Roll back records", "drops every held and parked record"),
            _ => throw new ArgumentException($"'{action}' is not an action."),
        };
        var parent = new Link(topic.Name, Links.To("schedule", ("topic", topic.Name)));
        return new Change(title, parent, $"DescribeConfigs and Write on topic:{topic.Name}, and Write on its target", async () =>
        {
            // In an ordinary topic, the action would be a tombstone that consumers receive.
            await visit.Admin.Schedules.DescribeAsync(topic.Name, visit.CancellationToken);
            return new ChangePlan(visit.Format(new ShellCommand($"schedule {action}", topic.Name, id).WithFlag("--execute")), async () =>
            {
                await using var producer = visit.Visitor.CreateProducer();
                await ScheduleActions.WriteToAllPartitionsAsync(producer, topic, action, id, CancellationToken.None);
                return new($"Wrote the {action} of {id}");
            }) { Warning = $"This {effect} named {id}." };
        }) { IsReviewed = true };
    }
}
