using System.Text;
using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.Causal.Values;

namespace ActorPhysics.Simulation.Tests.Causal;

/// <summary>Histories of one key, each with the answers that the judge accepts and some that it refuses.</summary>
public sealed class CrdtJudgeTests
{
    private readonly CrdtJudge _judge = new();
    private readonly VersionVector _all = new();

    [Fact]
    public void A_delete_removes_the_increments_that_it_saw()
    {
        ModelUpdate five = Add(1, CrdtTypes.Counter, CrdtOperation.Increment, "5");
        Add(2, CrdtTypes.Any, CrdtOperation.Delete, "", five);
        Add(1, CrdtTypes.Counter, CrdtOperation.Increment, "1", five);

        Assert.Equal([1], AcceptedSums());
        Assert.NotNull(Check(CrdtValue.Absent));
    }

    [Theory]
    [InlineData(15, false)]
    [InlineData(16, true)]
    public void Deleted_increments_may_survive_only_in_a_busy_counter(int seen, bool maySurvive)
    {
        ModelUpdate[] last = [];
        for (int count = 0; count < seen; count++)
        {
            last = [Add(1, CrdtTypes.Counter, CrdtOperation.Increment, "1", last)];
        }

        Add(2, CrdtTypes.Any, CrdtOperation.Delete, "", last);
        Add(1, CrdtTypes.Counter, CrdtOperation.Increment, "1", last);

        Assert.Equal(Enumerable.Range(1, maySurvive ? seen + 1 : 1), AcceptedSums());
    }

    [Fact]
    public void An_add_wins_over_a_concurrent_remove()
    {
        ModelUpdate first = Add(1, CrdtTypes.Set, CrdtOperation.Add, "a");
        Add(2, CrdtTypes.Set, CrdtOperation.Remove, "a", first);
        var (empty, full) = (new CrdtValue(CrdtTypes.Set), new CrdtValue(CrdtTypes.Set) { Elements = ["a"], Number = 1 });
        Assert.Null(Check(empty));
        Assert.NotNull(Check(full));

        Add(1, CrdtTypes.Set, CrdtOperation.Add, "a", first);
        Assert.Null(Check(full));
        Assert.NotNull(Check(empty));
    }

    [Fact]
    public void A_multi_value_register_keeps_exactly_the_concurrent_writes()
    {
        ModelUpdate first = Add(1, CrdtTypes.MultiValueRegister, CrdtOperation.Assign, "a");
        Add(1, CrdtTypes.MultiValueRegister, CrdtOperation.Assign, "b", first);
        Add(2, CrdtTypes.MultiValueRegister, CrdtOperation.Assign, "c", first);

        string[] answers = ["c", "b", "bc", "cb", "cba"];
        Assert.Equal(["cb"], answers.Where(values =>
            Check(new CrdtValue(CrdtTypes.MultiValueRegister) { Values = [.. values.Select(value => new ReadOnlyMemory<byte>(Encoding.UTF8.GetBytes([value])))] }) is null));
    }

    [Fact]
    public void An_update_must_be_the_one_that_was_asked_for_and_fit_the_type()
    {
        ModelUpdate five = Add(1, CrdtTypes.Counter, CrdtOperation.Increment, "5");

        Assert.Null(_judge.CheckReply(CrdtUpdate.Increment("key", 5), five.Id, []));
        Assert.NotNull(_judge.CheckReply(CrdtUpdate.Increment("key", 6), five.Id, []));
        Assert.NotNull(_judge.Add(new ModelUpdate(new Dot(2, 1), five.Past, "key", CrdtTypes.Flag, CrdtOperation.Enable)));
    }

    private ModelUpdate Add(ulong origin, string type, CrdtOperation operation, string argument, params ModelUpdate[] seen)
    {
        var id = new Dot(origin, _all[origin] + 1);
        _all.Add(id);
        var update = new ModelUpdate(id, new VersionVector([id, .. seen.SelectMany(earlier => earlier.Past.Dots)]), "key", type, operation, argument) { Time = (ulong)_all.Count };
        Assert.Null(_judge.Add(update));
        return update;
    }

    private string? Check(CrdtValue answer) => _judge.CheckRead(new CrdtQuery("key"), answer, _all.Dots);

    private int[] AcceptedSums() => [.. Enumerable.Range(0, 30).Where(sum => Check(new CrdtValue(CrdtTypes.Counter) { Number = sum }) is null)];
}
