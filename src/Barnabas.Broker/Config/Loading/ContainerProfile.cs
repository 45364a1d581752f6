namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// The listener defaults of the container image. They are applied after all sources have been read, so that no default replaces a setting,
/// whatever its spelling. Stateless.
/// </summary>
internal static class ContainerProfile
{
    /// <summary>The variable in which the image's entry point passes the container's host name.</summary>
    public const string HostVariable = "BARNABAS_CONTAINER_HOST";

    private const string Origin = "the defaults of the container image";
    private const string ListenersKey = "listeners",
        AdvertisedKey = "advertised.listeners",
        MapKey = "listener.security.protocol.map";

    /// <summary>Adds the defaults that are missing, if the process runs in the image.</summary>
    public static void Apply(ConfigInputs inputs, Dictionary<string, ConfigSetting> settings)
    {
        if (inputs.FindVariable(HostVariable) is not { } host)
        {
            return;
        }

        // Testcontainers for .NET appends a trailing comma.
        if (settings.TryGetValue(AdvertisedKey, out var given))
        {
            settings[AdvertisedKey] = given with { Value = given.Value.TrimEnd(',') };
        }

        if (inputs.File is not null || inputs.Listen is not null || Find(ListenersKey) is not null)
        {
            return;
        }

        if (Find(AdvertisedKey) is { } advertised)
        {
            Add(ListenersKey, string.Join(',', ConfigRules.Items(advertised).Select(BindToAllAddresses)));
            return;
        }

        // Clients on the host use the published port 9092, and other containers use port 9093. If the user's map does not define the
        // second listener, it stays closed instead of getting a weaker protocol than the first.
        Add(MapKey, "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT");
        var hasInternal = ConfigRules.Items(Find(MapKey)!).Any(item => item.StartsWith("INTERNAL:", StringComparison.OrdinalIgnoreCase));
        Add(ListenersKey, $"PLAINTEXT://0.0.0.0:9092{(hasInternal ? ",INTERNAL://0.0.0.0:9093" : "")},CONTROLLER://127.0.0.1:9094");
        Add(AdvertisedKey, $"PLAINTEXT://localhost:9092{(hasInternal ? $",INTERNAL://{host}:9093" : "")}");
        if (Find("security.inter.broker.protocol") is null)
        {
            Add("inter.broker.listener.name", hasInternal ? "INTERNAL" : "PLAINTEXT");
        }

        string? Find(string key) => settings.GetValueOrDefault(key)?.Value.Trim() is { Length: > 0 } value ? value : null;

        void Add(string key, string value) => settings[key] = Find(key) is null ? new ConfigSetting(key, value, Origin) : settings[key];
    }

    // A malformed address stays unchanged, so that its validation reports it.
    private static string BindToAllAddresses(string listener) =>
        listener.Split("://", 2) is [var name, var address] && address.LastIndexOf(':') is >= 0 and var colon
            ? $"{name}://0.0.0.0{address[colon..]}"
            : listener;
}
