using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Testing;

namespace ActorPhysics.Akka.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SerializationSpecs
{
    [Fact]
    public async Task The_log_is_kept_behind_a_snapshot_that_does_not_restore()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, SettingsOf("forgetful"));
        for (int i = 0; i < 20; i++)
        {
            await AddOneAsync(cluster);
        }

        await cluster.KillAsync(1);
        await cluster.StartNodeAsync(1);

        Assert.Equal(21, await AddOneAsync(cluster));
    }

    [Fact]
    public async Task A_new_group_with_a_lossy_type_fails_the_start_and_names_the_remedy()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        await cluster.KillAsync(1);
        cluster.Edit = "actorphysics.groups = [ { id = 1, name = counter, machine = counter, members = [ 1 ] }, { id = 2, name = other, machine = lossy, members = [ 1 ] } ]";

        var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => cluster.StartNodeAsync(1));

        Assert.Contains("JsonDerivedType", refusal.Message, StringComparison.Ordinal);
    }

    private static string SettingsOf(string machine) =>
        $"actorphysics.snapshots.every-entries = 4\nactorphysics.groups = [ {{ id = 1, name = counter, machine = {machine}, members = [ 1 ] }} ]";

    private static async Task<long> AddOneAsync(PhysicsCluster cluster) => (await (await PhysicsCluster.CounterAsync(cluster[1])).ApplyAsync(new Add(1))).Result.Sum;
}

/// <summary>Loses its sum when it is restored.</summary>
internal sealed class ForgetfulCounter<TQuery> : StateMachine<Add, Total, TQuery, Total>
{
    private Total _total = new(0, 0);

    public override Total Apply(in ApplyContext context, Add command) => _total = _total with { Sum = _total.Sum + command.Amount };

    public override Total Query(TQuery query) => _total;

    public override IStateCapture Capture() => StateCapture.Json(_total);

    public override void Restore(Stream snapshot) => _total = StateCapture.ReadJson<Total>(snapshot) with { Sum = 0 };
}
