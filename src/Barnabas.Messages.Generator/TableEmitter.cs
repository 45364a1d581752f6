using Barnabas.Messages.Schemas;

namespace Barnabas.Messages.Generator;

/// <summary>Emits the <c>ApiKey</c> enum, the API metadata, and the tables that map keys and names to message classes.</summary>
internal static class TableEmitter
{
    private const int FirstPrivateKey = 32000;

    public static void Emit(CodeWriter code, IReadOnlyList<SchemaFile> files)
    {
        var apis = files.Where(file => file.ApiKey >= 0).OrderBy(file => file.ApiKey).ToList();
        EmitKeys(code, apis);
        EmitApiTable(code, apis);
        foreach (var family in files.Where(file => file.Family.Length > 0).GroupBy(file => file.Family).OrderBy(group => group.Key))
        {
            EmitFamily(code, family.Key, family.SelectMany(file => file.Messages).OrderBy(message => message.Key).ToList());
        }

        var kafkaMessages = files.Where(file => file.ApiKey < FirstPrivateKey).SelectMany(file => file.Messages);
        EmitMessageTable(code, kafkaMessages.OrderBy(message => message.Name, System.StringComparer.Ordinal).ToList());
    }

    private static void EmitKeys(CodeWriter code, List<SchemaFile> apis)
    {
        code.Summary("The numeric key that identifies an API in the Kafka protocol.").Open("public enum ApiKey : short");
        foreach (var api in apis)
        {
            code.Doc(api.Doc).Line($"{api.ApiName} = {api.ApiKey},");
        }

        code.Close().Line();
    }

    private static void EmitApiTable(CodeWriter code, List<SchemaFile> apis)
    {
        code.Summary("The metadata of every API, by key.").Open("public static class ApiTable");
        var kafkaKeys = apis.Where(api => api.ApiKey < FirstPrivateKey).Max(api => api.ApiKey) + 1;
        var privateKeys = apis.Max(api => api.ApiKey) + 1 - FirstPrivateKey;
        code.Summary("The first key of the APIs that Kafka does not have.");
        code.Line($"public const short FirstPrivateKey = {FirstPrivateKey};");
        code.Summary("The length of an array that is indexed by <see cref=\"GetIndex\"/>.");
        code.Line($"public const int KeyCount = {kafkaKeys + privateKeys};").Line();
        code.Line("private static readonly ApiInfo[] Every =").Line("[");
        foreach (var api in apis)
        {
            code.Line($"    new ApiInfo(ApiKey.{api.ApiName}, \"{api.ApiName}\", {GetApiArguments(api)}),");
        }

        code.Line("];").Line();
        code.Line("private static readonly ApiInfo?[] ByKey = Index();").Line();
        code.Summary("All APIs, in key order.").Line("public static ReadOnlySpan<ApiInfo> All => Every;").Line();
        code.Open("private static ApiInfo?[] Index()").Line("var byKey = new ApiInfo?[KeyCount];");
        code.Line("foreach (var api in Every) byKey[GetIndex(api.Key)] = api;").Line("return byKey;").Close().Line();
        code.Summary("Returns an API's metadata, or null if the key is unknown.");
        code.Line($"public static ApiInfo? Find(short key) => (uint)key < {kafkaKeys} ? ByKey[key]");
        code.Line($"    : (uint)(key - FirstPrivateKey) < {privateKeys} ? Get((ApiKey)key) : null;").Line();
        code.Summary("Returns an API's metadata.").Line("public static ApiInfo Get(ApiKey key) => ByKey[GetIndex(key)]!;").Line();
        code.Summary("Returns the index of a known API in a dense array: Kafka's keys, followed by the private keys.");
        code.Line("public static int GetIndex(ApiKey key) =>");
        code.Line($"    (int)key < FirstPrivateKey ? (int)key : (int)key - FirstPrivateKey + {kafkaKeys};").Line();
        code.Summary("Returns the API at an index below <see cref=\"KeyCount\"/>, or null if the key is unused.");
        code.Line("public static ApiInfo? FindByIndex(int index) => ByKey[index];").Line();
        EmitSwitch(code, "MessageSchema RequestSchema(ApiKey key)", apis, api => $"{api.ApiName}Request.Schema");
        EmitSwitch(code, "MessageSchema ResponseSchema(ApiKey key)", apis, api => $"{api.ApiName}Response.Schema");
        EmitSwitch(code, "IMessage ReadRequest(ApiKey key, ref ByteReader r, short v)", apis, api =>
            $"{api.ApiName}Request.Read(ref r, v)"
        );
        EmitSwitch(code, "IMessage ReadResponse(ApiKey key, ref ByteReader r, short v)", apis, api =>
            $"{api.ApiName}Response.Read(ref r, v)"
        );
        code.Close().Line();
    }

    /// <summary>
    /// Returns the <c>ApiInfo</c> arguments after the key and name: lowest, highest, latest stable and first flexible version, listeners,
    /// and the first version whose response starts with the throttle time.
    /// </summary>
    private static string GetApiArguments(SchemaFile api)
    {
        var request = api.Messages[0];
        var stable = request.Unstable.IsEmpty ? request.Versions.Highest : request.Unstable.Lowest - 1;
        var flexible = request.Flexible.IsEmpty ? short.MaxValue : request.Flexible.Lowest;
        var listeners = api.Listeners.Select(name => "ApiListeners." + char.ToUpperInvariant(name[0]) + name.Substring(1));
        var first = api.Messages[1].Body.Fields.FirstOrDefault();
        var throttled = first?.Name == "throttleTimeMs" ? first.Versions.Lowest : short.MaxValue;
        return $"{request.Versions.Lowest}, {request.Versions.Highest}, {stable}, {flexible}, {string.Join(" | ", listeners)}, {throttled}";
    }

    private static void EmitSwitch(CodeWriter code, string head, List<SchemaFile> apis, System.Func<SchemaFile, string> arm)
    {
        code.Summary("Dispatches by API key, which must be known.").Open($"public static {head} => key switch");
        foreach (var api in apis)
        {
            code.Line($"ApiKey.{api.ApiName} => {arm(api)},");
        }

        code.Line("_ => throw new MalformedException($\"unknown API key {key}\"),").Close(";").Line();
    }

    private static void EmitFamily(CodeWriter code, string family, List<MessageSchema> messages)
    {
        code.Summary($"Reads the records of the {family} family by type.").Open($"public static class {family}Records");
        foreach (var (method, suffix) in new[] { ("ReadKey", "Key"), ("ReadValue", "Value"), ("Read", "Record") })
        {
            var members = messages.Where(message => message.Name.EndsWith(suffix, System.StringComparison.Ordinal)).ToList();
            if (members.Count > 0)
            {
                code.Summary("Reads a record, or returns null if the type is unknown.");
                code.Open($"public static IMessage? {method}(short type, short v, ref ByteReader r) => type switch");
                foreach (var message in members)
                {
                    code.Line($"{message.Key} => {message.Name}.Read(ref r, v),");
                }

                code.Line("_ => null,").Close(";").Line();
            }
        }

        code.Close().Line();
    }

    private static void EmitMessageTable(CodeWriter code, List<MessageSchema> messages)
    {
        code.Summary("Looks up Kafka's messages by class name, for tools and tests.").Open("public static class MessageTable");
        code.Summary("All names, in ordinal order.");
        code.Line("public static IReadOnlyList<string> Names { get; } =").Line("[");
        foreach (var message in messages)
        {
            code.Line($"    \"{message.Name}\",");
        }

        code.Line("];").Line();
        code.Summary("Returns the schema with this name, or null.").Open("public static MessageSchema? Find(string name) => name switch");
        foreach (var message in messages)
        {
            code.Line($"\"{message.Name}\" => {message.Name}.Schema,");
        }

        code.Line("_ => null,").Close(";").Line();
        code.Summary("Reads the message with this name, which must be in <see cref=\"Names\"/>.");
        code.Open("public static IMessage Read(string name, ref ByteReader r, short v) => name switch");
        foreach (var message in messages)
        {
            code.Line($"\"{message.Name}\" => {message.Name}.Read(ref r, v),");
        }

        code.Line("_ => throw new ArgumentException(name, nameof(name)),").Close(";").Close();
    }
}
