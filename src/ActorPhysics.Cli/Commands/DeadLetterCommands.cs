using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Cli.Commands;

/// <summary><c>outbox requeue</c> and <c>outbox drop</c>, by ids or by a filter.</summary>
internal sealed class DeadLetterCommands
{
    private readonly Argument<string[]> _ids = new("effects")
    {
        Description = "The effect ids, as outbox --dead shows them.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<string?> _destination = new("--destination") { Description = "Only those of this queue, such as cards or $timers." };
    private readonly Option<string?> _keyPrefix = new("--key-prefix") { Description = "Only those whose key starts so, such as order/." };
    private readonly Option<string?> _reason = new("--reason") { Description = "Only those whose reason contains this text." };
    private readonly DurationOption _olderThan = new("--older-than") { Description = "Only those given up at least this long ago.", BareUnit = null };
    private readonly Option<bool> _all = new("--all") { Description = "All dead effects." };
    private readonly Option<bool> _force = new("--force")
    {
        Description = "Also requeue what may have taken effect already, what later work has overtaken, and missed periods.",
    };
    private readonly OutboxScope _scope;
    private readonly bool _isDrop;

    private DeadLetterCommands(OutboxScope scope, bool isDrop)
    {
        _scope = scope;
        _isDrop = isDrop;
        _ids.Validators.Add(result =>
        {
            foreach (string text in result.Tokens.Select(token => token.Value).Where(text => !EffectId.TryParse(text, out _)))
            {
                result.AddError($"'{text}' is not an effect id");
            }
        });
    }

    public static Command CreateRequeue(OutboxScope scope) => new DeadLetterCommands(scope, isDrop: false)
        .Create("requeue", "Retry the delivery of dead effects. Example: actorphysics outbox requeue --destination cards");

    public static Command CreateDrop(OutboxScope scope) => new DeadLetterCommands(scope, isDrop: true)
        .Create("drop", "Delete dead effects. They may already have reached the receiver. Example: actorphysics outbox drop --older-than 30d");

    private Command Create(string name, string description)
    {
        var command = new Command(name, description) { _ids, _destination, _keyPrefix, _reason, _olderThan, _all };
        if (!_isDrop)
        {
            command.Options.Add(_force);
        }

        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        DeadLetterFilter filter = FilterOf(parsed);
        await using ActorPhysicsClient client = await _scope.Access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
        long changed = 0;
        long inDoubt = 0;
        OutboxSurvey survey = await _scope.ReadAsync(client, parsed, most: 0, cancellation).ConfigureAwait(false);
        foreach ((GroupId group, OutboxPage page) in survey.Pages)
        {
            var outbox = new OutboxClient(client, group);
            if (page.DeadCount > 0 && _isDrop)
            {
                changed += await outbox.DropMatchingAsync(filter, cancellation).ConfigureAwait(false);
            }
            else if (page.DeadCount > 0)
            {
                RequeueResult result = await outbox.RequeueMatchingAsync(filter, parsed.GetValue(_force), cancellation).ConfigureAwait(false);
                changed += result.Requeued;
                inDoubt += result.InDoubt;
            }
        }

        Print(changed, inDoubt, filter.Ids.Count, parsed.GetValue(_scope.Json));
        long left = survey.Pages.Sum(each => (long)each.Value.DeadCount) - changed - inDoubt;
        if (!_isDrop && left > 0 && (parsed.GetValue(_all) || changed + inDoubt < Math.Max(1, filter.Ids.Count)))
        {
            string others = parsed.GetValue(_all) ? "" : "do not match, or ";
            await Console.Error.WriteLineAsync($"{left} stay dead. They {others}are of erased entities and can only be dropped. "
                + "'actorphysics outbox --dead' says what each lacks.", CancellationToken.None).ConfigureAwait(false);
        }

        return survey.ReportGap() == ExitCodes.Done && inDoubt == 0 && changed >= filter.Ids.Count ? ExitCodes.Done : ExitCodes.Failed;
    }

    /// <summary>An empty text, as from a variable that is not set, must not choose every dead letter.</summary>
    private DeadLetterFilter FilterOf(ParseResult parsed)
    {
        if (new[] { _destination, _keyPrefix, _reason }.FirstOrDefault(option => parsed.GetValue(option) is "") is { } empty)
        {
            throw new ArgumentException($"{empty.Name} must not be empty");
        }

        var filter = new DeadLetterFilter
        {
            Ids = [.. (parsed.GetValue(_ids) ?? []).Select(text => EffectId.TryParse(text, out EffectId id) ? id : default)],
            Queue = parsed.GetValue(_destination),
            KeyPrefix = parsed.GetValue(_keyPrefix) ?? "",
            Reason = parsed.GetValue(_reason) ?? "",
            GivenUpBy = _olderThan.Find(parsed) is { } age
                ? new LogTime(OutboxScope.Now.MillisecondsSince(new LogTime((ulong)age.TotalMilliseconds)))
                : LogTime.Never,
        };
        return filter.LacksCondition == parsed.GetValue(_all)
            ? filter.LacksCondition ? DeadLetterFilter.All : filter
            : throw new ArgumentException("give either --all, or effect ids and filters: --destination, --key-prefix, --reason, --older-than");
    }

    private void Print(long changed, long inDoubt, int named, bool isJson)
    {
        if (isJson)
        {
            Console.WriteLine(new JsonObject { ["changed"] = changed, ["inDoubt"] = inDoubt }.ToJsonString());
            return;
        }

        Console.WriteLine($"{changed}{(named > 0 ? $" of {named}" : "")} dead effects were {(_isDrop ? "dropped" : "requeued")}");
        if (inDoubt > 0)
        {
            Console.WriteLine(
                $"{inDoubt} stay dead, because they could take effect twice or out of order, or were undone. "
                + "'actorphysics outbox --dead' says why. "
                + "Check their entities and your providers' records, then drop them or requeue them with --force.");
        }
    }
}
