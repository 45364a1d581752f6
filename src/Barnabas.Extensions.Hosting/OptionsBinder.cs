using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using Barnabas.Client;
using Barnabas.Client.Options;
using Barnabas.Client.SchemaRegistry;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// Sets one client option from configuration, by Kafka key (<c>bootstrap.servers</c>), property name (<c>BootstrapServers</c>), or Kafka
/// key in Pascal case (<c>AutoOffsetReset</c>). Stateless.
/// </summary>
internal static partial class OptionsBinder
{
    private const string SecurityPrefix = nameof(ClientOptions.Security) + ".",
        OAuthPrefix = nameof(ClientSecurity.OAuth) + ".",
        ExtensionsPrefix = SecurityPrefix + nameof(ClientSecurity.SaslExtensions) + ".";

    /// <exception cref="ArgumentException">The value is invalid, or the name is unknown and concerns security.</exception>
    public static void Set<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        TOptions options,
        string name,
        string value
    )
        where TOptions : ClientOptions
    {
        if (HasPrefix(name, ExtensionsPrefix))
        {
            options.Security.SaslExtensions[name[ExtensionsPrefix.Length..]] = value;
            return;
        }

        var property = FindProperty<TOptions>(name);
        var key = FindKey(options, name);
        if (property is null)
        {
            NoteOrigin(options, name);
            SetKey(
                options,
                key ?? WordBoundary().Replace(name, ".").ToLowerInvariant(),
                value,
                isDotted: name.Contains('.', StringComparison.Ordinal)
            );
        }
        else if (key is not null && options.IsKnownKey(key) && (property.PropertyType == typeof(int) || IsKeyItself(key, name)))
        {
            // The key validates the range and handles special values: auto.commit.interval.ms=0 disables automatic commits.
            try
            {
                SetKey(options, key, value, isDotted: false);
            }
            catch (ArgumentException) when (property.PropertyType.IsEnum)
            {
                SetProperty(options, property, value);
            }
        }
        else
        {
            object target =
                HasPrefix(name, SecurityPrefix + OAuthPrefix) ? options.Security.OAuth
                : HasPrefix(name, SecurityPrefix) ? options.Security
                : options;
            SetProperty(target, property, value);
        }
    }

    /// <summary>Sets an option from the common section, where a setting that only another type of client has is no mistake.</summary>
    /// <inheritdoc cref="Set{TOptions}" path="/exception"/>
    public static void SetCommon<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        TOptions options,
        string name,
        string value
    )
        where TOptions : ClientOptions
    {
        var key = FindKey(options, name);
        var isOwn = FindProperty<TOptions>(name) is not null || (key is not null && options.IsKnownKey(key));
        if (isOwn || (key is null && !IsAnyProperty(name)))
        {
            Set(options, name, value);
        }
        else
        {
            NoteOrigin(options, name);
        }
    }

    /// <exception cref="ArgumentException">The value is invalid, or the name is unknown.</exception>
    public static void Set(SchemaRegistryOptions options, string name, string value)
    {
        if (HasPrefix(name, OAuthPrefix) && FindProperty(typeof(OAuthClientCredentials), name[OAuthPrefix.Length..]) is { } nested)
        {
            SetProperty(options.OAuth, nested, value);
        }
        else if (FindProperty(typeof(SchemaRegistryOptions), name) is { } property)
        {
            SetProperty(options, property, value);
        }
        else
        {
            var key = SchemaRegistryKeys.FindKey(name)
                ?? throw new ArgumentException($"SchemaRegistry:{name} is unknown. Use a property of {nameof(SchemaRegistryOptions)}");
            if (value.Length > 0)
            {
                options.Set(key, value);
            }
        }
    }

    /// <summary>Whether <paramref name="name"/> is the former name of a property.</summary>
    public static bool IsAlias<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(string name) =>
        FindProperty<TOptions>(name)?.IsDefined(typeof(EditorBrowsableAttribute)) == true;

    /// <summary>Returns the key, of any type of client, for a name that is a key or its Pascal case, or null.</summary>
    private static string? FindKey(ClientOptions options, string name) =>
        name.ToLowerInvariant() is var key && (options.IsKnownKey(key) || ClientTypes.FindOwner(key) is not null)
            ? key
            : options.Keys.FindKey(name) ?? ClientTypes.FindKey(name);

    private static bool IsKeyItself(string key, string name) => key.Equals(name, StringComparison.OrdinalIgnoreCase);

    /// <summary>A name that is also a property of this client, such as <c>MaxInFlight</c>, reveals nothing.</summary>
    private static void NoteOrigin(ClientOptions options, string name) =>
        options.ComesFromLibrdkafka |=
            !IsAnyProperty(name)
            && FindKey(options, name) is { } key
            && (IsKeyItself(key, name) ? LibrdkafkaOrigin.IsShownByKey(key) : LibrdkafkaOrigin.IsShownByPropertyFor(key));

    private static bool IsAnyProperty(string name) =>
        (FindProperty<ProducerOptions>(name) ?? FindProperty<ConsumerOptions>(name) ?? FindProperty<ShareConsumerOptions>(name))
            is not null;

    /// <summary>.NET binds an empty value to a number, a flag or an enum of Confluent's classes as null, which means not set.</summary>
    private static void SetKey(ClientOptions options, string key, string value, bool isDotted)
    {
        var mayBeUnset = value.Length == 0 && !isDotted;

        // Only for the Java client's key does an empty value disable the verification of host names.
        if (mayBeUnset && key == "ssl.endpoint.identification.algorithm")
        {
            return;
        }

        try
        {
            options.Apply(key, value);
        }
        catch (ArgumentException) when (mayBeUnset && options.IsKnownKey(key))
        {
            // The key has no meaning for an empty value, so the option keeps its value.
            options.Security.HasEmptyProtocol |= key == "security.protocol";
        }
    }

    private static bool HasPrefix(string name, string prefix) => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase);

    private static PropertyInfo? FindProperty<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        string name
    ) =>
        HasPrefix(name, SecurityPrefix + OAuthPrefix)
            ? FindProperty(typeof(OAuthClientCredentials), name[(SecurityPrefix + OAuthPrefix).Length..])
        : HasPrefix(name, SecurityPrefix) ? FindProperty(typeof(ClientSecurity), name[SecurityPrefix.Length..])
        : FindProperty(typeof(TOptions), name);

    private static PropertyInfo? FindProperty(
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] Type type,
        string name
    ) =>
        Array.Find(type.GetProperties(), property =>
            property.SetMethod is { IsPublic: true } && property.Name.Equals(name, StringComparison.OrdinalIgnoreCase)
        );

    private static void SetProperty(object target, PropertyInfo property, string text)
    {
        var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;

        // An empty value means not set, except for a switch of the security settings, where that could disable TLS unnoticed.
        if (text.Length == 0 && type.IsValueType && target is not ClientSecurity)
        {
            return;
        }

        var value =
            type == typeof(IReadOnlyList<GroupAssignor>)
                ? text.Split(',').Select(each => (GroupAssignor)Parse(property.Name, typeof(GroupAssignor), each)).ToArray()
                : Parse(property.Name, type, text);
        property.SetValue(target, value, BindingFlags.DoNotWrapExceptions, binder: null, index: null, CultureInfo.InvariantCulture);
    }

    private static object Parse(string name, Type type, string text)
    {
        var culture = CultureInfo.InvariantCulture;
        (object? Value, string Expected) parsed = Type.GetTypeCode(type) switch
        {
            // Kafka writes enum values with underscores, as in read_committed.
            _ when type.IsEnum => (
                Enum.TryParse(type, text.Replace("_", "", StringComparison.Ordinal), ignoreCase: true, out var member)
                && Enum.IsDefined(type, member)
                    ? member
                    : null,
                $"one of {string.Join(", ", Enum.GetNames(type))}"
            ),
            TypeCode.String => (text, ""),
            TypeCode.Boolean => (bool.TryParse(text, out var flag) ? flag : null, "true or false"),
            TypeCode.Int32 => (int.TryParse(text, culture, out var number) ? number : null, "a whole number"),
            TypeCode.Int64 => (long.TryParse(text, culture, out var number) ? number : null, "a whole number"),
            TypeCode.Double => (double.TryParse(text, NumberStyles.Float, culture, out var number) ? number : null, "a number"),

            // TimeSpan would read a plain number as days.
            _ when type == typeof(TimeSpan) => (
                text.Contains(':', StringComparison.Ordinal) && TimeSpan.TryParse(text, culture, out var time) ? time : null,
                "a duration such as 00:00:30"
            ),
            _ => throw new ArgumentException($"{name} cannot be set from configuration. Set it in code"),
        };
        return parsed.Value ?? throw new ArgumentException($"{name}: '{text}' is not {parsed.Expected}");
    }

    [GeneratedRegex("(?<=[a-z])(?=[A-Z0-9])")]
    private static partial Regex WordBoundary();
}
