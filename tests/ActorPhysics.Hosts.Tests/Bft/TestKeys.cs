using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Wire.Bft;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Bft;

/// <summary>What <c>keys init</c> writes for group 1 on four nodes.</summary>
internal sealed class TestKeys(string folder)
{
    public const string Group = "{ id = 1, name = main, members = [1, 2, 3, 4], failure-model = byzantine }";

    public string PublicKeys => Path.Combine(folder, "public.keys");

    public string[] Flags => ["--public-keys", PublicKeys, "--signing-key", KeyOf("client")];

    public static async Task<TestKeys> CreateAsync(string folder, string cluster)
    {
        Assert.Equal(0, (await CommandLine.RunAsync("keys", "init", folder, "--cluster", cluster)).ExitCode);
        return new TestKeys(folder);
    }

    public string KeyOf(string owner) => Path.Combine(folder, $"{owner}.key");

    public string SettingsOf(int node) => $$"""

        actorphysics.group-defaults {
          public-keys = {{JsonSerializer.Serialize(PublicKeys)}}
          signing-key = {{JsonSerializer.Serialize(KeyOf($"n{node}"))}}
          client-key = {{JsonSerializer.Serialize(KeyOf("client"))}}
        }

        """;

    public Task<ActorPhysicsClient> ConnectAsync(NodeAddress node, string signer = "client") => ActorPhysicsClient.ConnectAsync(new ClientOptions
    {
        Nodes = [node],
        Credentials = [new(GroupKeys.Load(PublicKeys), SigningKey.Load(KeyOf(signer)))],
        RequestTimeout = CommandLine.Patience,
        ConnectTimeout = CommandLine.Patience,
    });
}
