using System.Text;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Machines;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Bft;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LyingLeaderTests
{
    [Fact]
    public async Task Four_processes_go_on_while_their_leader_lies_and_diagnose_names_it()
    {
        // With this timeout only the lie can end the first view.
        await using var nodes = new NodeProcesses(4, $"groups = [{TestKeys.Group}], protocol.election-timeout.max = 60 s, transport.idle-timeout = 120 s");
        TestKeys keys = await TestKeys.CreateAsync(nodes.DataOf(0), "processes");
        (BftGroup group, SigningKey stolen) = (GroupKeys.Load(keys.PublicKeys).Rules, SigningKey.Load(keys.KeyOf("n1")));

        // Node 1 leads the first view and dials all others.
        int[] ports = [nodes.Ports[0], .. LoopbackPorts.Find(7).Except(nodes.Ports).Take(3)];
        await using LyingLink second = LinkTo(2), third = LinkTo(3), fourth = LinkTo(4);
        string detour = $"actorphysics.cluster.nodes = [{string.Join(", ", ports.Select((port, at) => $"{{ id = {at + 1}, name = n{at + 1}, address = \"127.0.0.1:{port}\" }}"))}]";
        await Task.WhenAll(Enumerable.Range(1, 4).Select(node => File.AppendAllTextAsync(nodes.ConfigOf(node), keys.SettingsOf(node) + (node == 1 ? detour : ""))));
        await nodes.StartAllAsync();

        await using ActorPhysicsClient client = await keys.ConnectAsync(nodes.Addresses[1]);
        var kv = new KvClient(client, group.Id);
        await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => kv.AddAsync("n", 1).AsTask()));
        Reply<KvResult> total = await kv.GetAsync("n");

        Assert.Equal("50", Encoding.UTF8.GetString(total.Result.Value!.Value.Span));
        Assert.NotEqual(new NodeId(1), group.LeaderOf(total.Frontier.LeaderEpoch.Value));
        Assert.Equal(0, (await CommandLine.RunAsync("verify", "--public-keys", keys.PublicKeys, "--certificate", Convert.ToBase64String(total.EncodedProof.Span))).ExitCode);
        string accusation = Assert.Single((await nodes.RunAsync(["diagnose", "--timeout", "60", .. keys.Flags])).Output.Split('\n'), line => line.Contains("signed two", StringComparison.Ordinal));
        Assert.Contains("n1 signed two conflicting", accusation, StringComparison.Ordinal);

        // Each member gets a block of its own, and later only votes for a block that does not exist.
        LyingLink LinkTo(int node) => new(ports[node - 1], nodes.Ports[node - 1], message => message switch
        {
            BftMessage.Proposal(var vote, var real) when new Block(real.View, real.Index, new LogTime(real.Time.UnixMilliseconds + (ulong)node), real.Requests) is var block =>
                new BftMessage.Proposal(Resign(vote, block.Digest), block),
            BftMessage.Votes votes => new BftMessage.Votes([.. votes.Items.Select(vote => Resign(vote, default))]),
            _ => message,
        });

        BftVote Resign(BftVote vote, Digest block) => group.Sign(vote.Statement with { Digest = block }, vote.Author, stolen);
    }
}
