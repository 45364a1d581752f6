using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.Commands.Schedules;

/// <summary>Resolves the name of a schedule topic on a command line, and suggests the intended topic. Stateless.</summary>
internal static class ScheduleLookup
{
    /// <summary>Describes a schedule topic, and warns if its settings are not available.</summary>
    /// <exception cref="ArgumentException">The topic does not exist, or is an ordinary topic.</exception>
    public static async Task<TopicInfo> FindAsync(Admin admin, string name, CancellationToken cancellationToken)
    {
        var topic = await TopicLookup
            .FindAsync(admin, name, cancellationToken, $"barnabas schedule create {name} --target TOPIC")
            .ConfigureAwait(false);
        var config = await admin.Schedules.FindConfigAsync(name, cancellationToken).ConfigureAwait(false);
        if (config.IsOrdinary)
        {
            var schedules = await admin.Schedules.ListAsync(cancellationToken).ConfigureAwait(false);
            throw new ArgumentException(
                $"'{name}' is an ordinary topic, not a schedule topic; "
                    + (
                        schedules.FirstOrDefault(schedule => schedule.Target == name || schedule.CheckTopic == name) is { } related
                            ? $"did you mean '{related.Name}'?"
                            : "'barnabas schedule list' shows the schedule topics"
                    )
            );
        }

        if (config.Settings is null)
        {
            ErrorOutput.Report(
                config.Error == ErrorCode.None
                    ? config.CreateNotScheduleError().Message
                    : "due times that depend on the topic's default delay are not shown, "
                        + $"because that needs DescribeConfigs on topic:{name}"
            );
        }

        return topic;
    }
}
