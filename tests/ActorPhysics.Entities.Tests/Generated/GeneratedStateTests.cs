using System.Globalization;
using System.Reflection;
using ActorPhysics.Testing;

namespace ActorPhysics.Entities.Tests.Generated;

/// <summary>ACTORPHYSICS_SEED names the first case.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class GeneratedStateTests
{
    private const int Cases = 400;

    [Fact]
    public void A_state_outlasts_an_edit_to_its_class_and_the_rollback_or_is_refused_by_the_name_of_the_member()
    {
        string? seed = Environment.GetEnvironmentVariable("ACTORPHYSICS_SEED");
        int first = (int)(ulong.Parse(seed ?? "1", CultureInfo.InvariantCulture) % (int.MaxValue - Cases));
        StateCase[] cases = [.. Enumerable.Range(first, Cases).Select(each => new StateCase(each))];
        Assembly compiled = StateCase.Compile(cases);
        MethodInfo check = typeof(GeneratedStateTests).GetMethod(nameof(Check), BindingFlags.NonPublic | BindingFlags.Static)!;

        string[] failures =
        [
            .. from each in cases
               let fault = Record.Exception(() => check.MakeGenericMethod(each.ClassesIn(compiled)).Invoke(null, [each]))
               where fault is not null
               select $"Seed {each.Seed}, {each.Edit} of {each.Member}: {fault.InnerException!.Message}\n{each.Source}",
        ];

        string shortest = string.Join('\n', failures.OrderBy(each => each.Length).Take(8));
        Assert.True(failures is [], $"{failures.Length} of {Cases} cases failed.\n{shortest}");
    }

    private static void Check<TBefore, TAfter>(StateCase edit)
        where TBefore : GeneratedState, new()
        where TAfter : GeneratedState, new()
    {
        object original = new TBefore().Fill();
        string first = Stored.After<TBefore>(state => ((TBefore)state.Fill()).Visits++);
        AssertAlike("in the same build", original, Stored.Read<TBefore>(first), _ => true);

        string second;
        try
        {
            AssertAlike("after the edit", original, Stored.Read<TAfter>(first), line => IsInBothBuilds(line, edit));
            second = Stored.After<TAfter>(state => state.Visits++, first);
        }
        catch (EntityException refusal) when (edit.Edit is Edit.UndeclaredRename or Edit.Narrow)
        {
            Assert.Contains(edit.Member, refusal.Message, StringComparison.OrdinalIgnoreCase);
            return;
        }

        string third = Stored.After<TBefore>(state => state.Visits++, second);
        AssertAlike("after the rollback", original, Stored.Read<TBefore>(third), _ => true);
        AssertAlike("after the second deployment", Stored.Read<TAfter>(second), Stored.Read<TAfter>(third), _ => true);
        Assert.Equal(3, Stored.Read<TAfter>(third).Visits);
    }

    private static bool IsInBothBuilds(string line, StateCase edit) => edit.Edit switch
    {
        Edit.Add or Edit.Remove => !line.Contains(edit.Member, StringComparison.Ordinal),
        Edit.Narrow => !line.Contains($"{edit.Member} has ", StringComparison.Ordinal),
        _ => true,
    };

    private static void AssertAlike(string when, object expected, object actual, Func<string, bool> counts)
    {
        string[] wanted = [.. Fields.Describe(expected).Where(counts)];
        string[] found = [.. Fields.Describe(actual).Where(counts)];
        string lost = string.Join("; ", wanted.Except(found, StringComparer.Ordinal));
        string gained = string.Join("; ", found.Except(wanted, StringComparer.Ordinal));
        Assert.True(lost + gained == "", $"Wrong {when}. Expected {lost}, found {gained}.");
    }
}
