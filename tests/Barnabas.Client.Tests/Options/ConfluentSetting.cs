using System.Collections;
using System.Collections.Concurrent;
using System.ComponentModel;
using System.Globalization;
using System.Reflection;
using System.Text;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Extensions.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace Barnabas.Client.Tests.Options;

/// <summary>What a client's options do with one setting. Immutable.</summary>
/// <param name="Error">The message with which the setting is rejected, or null.</param>
/// <param name="Warning">The warnings about the setting, or an empty string.</param>
/// <param name="Changes">The options that differ from those without the setting, as <c>Name=value</c>.</param>
internal sealed record SettingOutcome(string? Error, string Warning, string Changes);

/// <summary>
/// One value of a property of Confluent's configuration classes. It is applied to options, which are then validated; no client is created
/// and nothing connects. Immutable.
/// </summary>
internal sealed record ConfluentSetting(Type Config, PropertyInfo Property, object Value)
{
    private const string Unused = "127.0.0.1:1";

    /// <summary>The strings that have a syntax. Every other string has the value <c>sample</c>.</summary>
    private static readonly Dictionary<string, string[]> Texts = new()
    {
        ["BootstrapServers"] = ["127.0.0.1:2"],
        ["SslCipherSuites"] = ["TLS_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"],
        ["SaslOauthbearerConfig"] = ["extension_pool=1", "principal=me"],
        ["SaslOauthbearerExtensions"] = ["pool=1"],
        ["SaslOauthbearerTokenEndpointUrl"] = ["http://127.0.0.1:2"],
        ["BearerAuthTokenEndpointUrl"] = ["http://127.0.0.1:2"],
        ["GroupProtocolType"] = ["consumer", "connect"],
        ["ShareAcknowledgementMode"] = ["implicit", "explicit"],
        ["BasicAuthUserInfo"] = ["me:secret"],
        ["Url"] = ["https://127.0.0.1:2"],
    };

    private static readonly ConcurrentDictionary<Type, PropertyInfo[]> Properties = new();

    public string Text => Convert.ToString(Value, CultureInfo.InvariantCulture)!;

    /// <summary>The key that Confluent's object yields.</summary>
    public string Key => CreateConfig().Single().Key;

    public static IEnumerable<ConfluentSetting> GetAll(Type config) =>
        from property in config.GetProperties().OrderBy(property => property.Name, StringComparer.OrdinalIgnoreCase)
        from value in GetValues(property)
        select new ConfluentSetting(config, property, value);

    /// <summary>Passes Confluent's object to the options.</summary>
    public SettingOutcome ApplyObject(Type client) => Observe(client, options =>
        {
            (options as ClientOptions)?.SetAll(CreateConfig());
            (options as SchemaRegistryOptions)?.SetAll(CreateConfig());
        });

    /// <summary>Binds the property's name and value as a hosted client does in its own section, or in the common one.</summary>
    public SettingOutcome ApplyName(Type client, bool isCommon = false) => Observe(client, options =>
        {
            var name = nameof(OptionsBinder.Set) + (isCommon ? "Common" : "");
            if (options is SchemaRegistryOptions registry)
            {
                OptionsBinder.Set(registry, Property.Name, Text);
                return;
            }

            var bind = typeof(OptionsBinder).GetMethods().Single(method => method.Name == name && method.IsGenericMethod);
            bind.MakeGenericMethod(client).Invoke(null, BindingFlags.DoNotWrapExceptions, null, [options, Property.Name, Text], null);
        });

    /// <summary>Reads the setting from the common section of an appsettings.json, and returns the warnings of each hosted client.</summary>
    public List<string> GetWarningsInCommonSection()
    {
        var value = Value is string or Enum ? $"\"{Text}\"" : Text.ToLowerInvariant();
        using var json = new MemoryStream(
            Encoding.UTF8.GetBytes($$"""{ "bootstrap.servers": "{{Unused}}", "{{Property.Name}}": {{value}} }""")
        );
        var settings = new HostedClientSettings(new ConfigurationBuilder().AddJsonStream(json).Build().AsEnumerable());
        List<string> warnings = [];
        ClientOptions other =
            Config == typeof(Confluent.Kafka.ProducerConfig)
                ? settings.CreateConsumerOptions(NullLogger.Instance)
                : settings.CreateProducerOptions(NullLogger.Instance);
        (other as ProducerOptions)?.KeyHash = default;
        other.OnWarning = warnings.Add;
        other.ToConnectionSettings();
        return warnings;
    }

    public override string ToString() => $"{Config.Name}.{Property.Name}={Text}";

    private static IEnumerable<object> GetValues(PropertyInfo property) =>
        (Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType) switch
        {
            { IsEnum: true } type => Enum.GetValues(type).Cast<object>(),
            var type when type == typeof(bool) => [true, false],
            var type when type == typeof(string) => Texts.GetValueOrDefault(property.Name, ["sample"]),
            var type => [Convert.ChangeType(property.Name == "MaxInFlight" ? 3 : 7777, type, CultureInfo.InvariantCulture)],
        };

    private IEnumerable<KeyValuePair<string, string>> CreateConfig()
    {
        var config = Activator.CreateInstance(Config)!;
        Property.SetValue(config, Value);
        return (IEnumerable<KeyValuePair<string, string>>)config;
    }

    private SettingOutcome Observe(Type client, Action<object> apply)
    {
        var (options, warnings) = (CreateOptions(client), new List<string>());
        var before = Describe(options, "").ToList();
        try
        {
            apply(options);
            var changes = string.Join('\n', Describe(options, "").Except(before));
            Validate(options, warnings.Add);
            return new(null, string.Join('\n', warnings.Where(text => text.StartsWith("the setting", StringComparison.Ordinal))), changes);
        }
        catch (ArgumentException error)
        {
            return new(error.Message, "", "");
        }
    }

    /// <summary>Returns options that are complete, so that only the setting itself can cause an error.</summary>
    private object CreateOptions(Type client)
    {
        var options = Activator.CreateInstance(client)!;
        var oauth = (options as ClientOptions)?.Security.OAuth ?? ((SchemaRegistryOptions)options).OAuth;
        if (
            options is ClientOptions
            || (Property.Name.StartsWith("Bearer", StringComparison.Ordinal) && Property.Name != "BearerAuthToken")
        )
        {
            (oauth.TokenEndpointUrl, oauth.ClientId, oauth.ClientSecret) = ($"http://{Unused}", "id", "secret");
        }

        (options as SchemaRegistryOptions)?.Url = $"https://{Unused}";
        (options as ClientOptions)?.BootstrapServers = Unused;
        (options as ClientOptions)?.Security.Sasl = SaslMechanism.OAuthBearer;
        (options as ConsumerOptions)?.GroupId = "group";
        (options as ShareConsumerOptions)?.GroupId = "group";
        return options;
    }

    private static void Validate(object options, Action<string> warn)
    {
        if (options is SchemaRegistryOptions registry)
        {
            // The sample files do not exist.
            (registry.CaFile, registry.CertificateFile) = (null, null);
            registry.CreateTransport(warn).Dispose();
            return;
        }

        ((ClientOptions)options).OnWarning = warn;
        ((ClientOptions)options).ToConnectionSettings();
        _ = (options as ProducerOptions)?.ToSettings();
        _ = (options as ConsumerOptions)?.ToSettings();
        _ = (options as ShareConsumerOptions)?.ToSettings();
    }

    private static PropertyInfo[] FindOptions(Type type) =>
        Array.FindAll(type.GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic), property =>
            property.Name is not ("Keys" or "SaslErrors" or "Warnings" or "ComesFromLibrdkafka")
            && !property.IsDefined(typeof(EditorBrowsableAttribute))
            && (property.PropertyType != typeof(TimeSpan) || type == typeof(SchemaRegistryOptions))
        );

    /// <summary>Lists the values of all options. The name of an internal one starts with a tilde.</summary>
    private static IEnumerable<string> Describe(object options, string prefix) =>
        Properties
            .GetOrAdd(options.GetType(), FindOptions)
            .SelectMany(property =>
            {
                var name = (property.GetMethod!.IsPublic ? "" : "~") + prefix + property.Name;
                return property.GetValue(options) switch
                {
                    (ClientSecurity or OAuthClientCredentials or Client.Options.TlsProperties) and var part => Describe(part, $"{name}."),
                    IEnumerable items and not string => [$"{name}={string.Join(',', items.Cast<object>())}"],
                    var value => [$"{name}={value}"],
                };
            });
}
