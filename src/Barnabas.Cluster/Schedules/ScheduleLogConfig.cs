using Barnabas.Log;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules;

/// <summary>Stores the settings of a schedule topic in its log's configuration. Stateless.</summary>
public static class ScheduleLogConfig
{
    extension(LogConfig config)
    {
        /// <summary>The settings of a schedule topic, or null for any other topic.</summary>
        public ScheduleSettings? Schedule => config.FindSettings<ScheduleSettings>();

        /// <summary>Adds the settings, and what they require of the log.</summary>
        public LogConfig WithSchedule(ScheduleSettings settings) =>
            config with
            {
                FeatureSettings = config.FeatureSettings.Add(settings),
                // A deletion cancels the waiting records.
                NeedsDurableLogStart = true,
            };
    }
}
