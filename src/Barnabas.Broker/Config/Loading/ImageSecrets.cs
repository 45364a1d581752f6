namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Reads the environment variables that the Apache Kafka and Confluent images use to name files in <c>/etc/kafka/secrets</c>. Stateless.
/// </summary>
internal static class ImageSecrets
{
    private const string Folder = "/etc/kafka/secrets";

    private static readonly (string Variable, string Key)[] Variables =
    [
        ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"),
        ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"),
        ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"),
        ("KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"),
        ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"),
    ];

    /// <summary>Returns whether a variable is one of the secret file variables.</summary>
    public static bool Contains(string variable) => Array.Exists(Variables, known => known.Variable == variable);

    /// <summary>
    /// Sets the keys that correspond to the variables, overriding earlier values. Returns a message for each unreadable password file.
    /// </summary>
    public static List<string> Apply(IEnumerable<KeyValuePair<string, string>> environment, Dictionary<string, ConfigSetting> settings)
    {
        var problems = new List<string>();
        foreach (var (variable, name) in environment)
        {
            if (name.Length == 0 || Array.Find(Variables, known => known.Variable == variable).Key is not { } key)
            {
                continue;
            }

            var path = Path.Combine(Folder, name);
            var origin = ConfigLoader.EnvironmentOriginPrefix + variable;
            try
            {
                settings[key] = new ConfigSetting(key, ConfigLoader.IsSecret(key) ? File.ReadAllText(path) : path, origin);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                // The message omits the file name, because operators sometimes set the variable to the password itself.
                var cause = exception is UnauthorizedAccessException ? "permission denied" : "the file does not exist";
                problems.Add($"{origin}: cannot read the password: {cause}. Set the variable to the name of a file in {Folder}");
            }
        }

        return problems;
    }
}
