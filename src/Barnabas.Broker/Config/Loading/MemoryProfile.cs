using System.Globalization;

namespace Barnabas.Broker.Config.Loading;

/// <summary>Lowers the defaults of the buffers and caches that would not fit in the node's memory together. Stateless.</summary>
internal static class MemoryProfile
{
    /// <summary>The origin reported for the profile's values.</summary>
    public const string Origin = "the memory limit";

    private const long MiB = 1 << 20;

    /// <summary>Adds a value for each such key that is not set.</summary>
    /// <param name="settings">The static settings.</param>
    /// <param name="memoryBytes">The memory of the host, or three quarters of a container's limit.</param>
    public static void Apply(Dictionary<string, ConfigSetting> settings, long memoryBytes)
    {
        var directories = ConfigRules.Items((settings.GetValueOrDefault("log.dirs") ?? settings.GetValueOrDefault("log.dir"))?.Value ?? "");
        Lower("queued.max.request.bytes", memoryBytes / 8, NetworkLimits.DefaultMaxQueuedRequestBytes);
        Lower("barnabas.schedule.memory.bytes", memoryBytes / 8);
        Lower("barnabas.log.journal.cache.bytes", memoryBytes / 16 / Math.Max(1, directories.Length));
        Lower("log.cleaner.dedupe.buffer.size", Math.Max(memoryBytes / 16, 2 * MiB * GetExplicit("log.cleaner.threads")));

        // One request at a time may exceed queued.max.request.bytes.
        Lower("socket.request.max.bytes", Math.Max(memoryBytes / 4, GetExplicit("message.max.bytes") + MiB));

        int GetExplicit(string name) =>
            int.TryParse(settings.GetValueOrDefault(name)?.Value, CultureInfo.InvariantCulture, out var value) ? value : 0;

        void Lower(string name, long bytes, long? defaultBytes = null)
        {
            if (bytes < (defaultBytes ?? long.Parse(ConfigLoader.Find(name)!.Default!, CultureInfo.InvariantCulture)))
            {
                settings.TryAdd(name, new ConfigSetting(name, Math.Max(bytes, 2 * MiB).ToString(CultureInfo.InvariantCulture), Origin));
            }
        }
    }
}
