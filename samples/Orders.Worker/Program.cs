using Barnabas.Client;

// With the Generic Host, this is builder.Configuration.GetConnectionString("kafka").
var servers = GetSetting("ConnectionStrings__kafka");
await using var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = servers });
await producer.SendAsync("orders", "42", "a book");

using var registry = new HttpClient { BaseAddress = new Uri(GetSetting("SCHEMA_REGISTRY_URL")) };
Console.WriteLine($"Order 42 was sent. The registry has these subjects: {await registry.GetStringAsync("subjects")}");

static string GetSetting(string name) =>
    Environment.GetEnvironmentVariable(name) ?? throw new InvalidOperationException($"{name} is not set. Run Orders.AppHost instead.");
