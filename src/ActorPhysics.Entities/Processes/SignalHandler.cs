using System.Globalization;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>Handles a <see cref="StepSignal"/>, or the answer to a call of a fan-out. See docs/design/children.md.</summary>
internal sealed class SignalHandler(StepRunner runner, HandlerContext context, Message message)
{
    private StepWork Work => runner.Work;

    private ProcessState State => (ProcessState)context.State;

    /// <param name="request">For a start, the application's request.</param>
    /// <returns>The reply.</returns>
    public async ValueTask<ByteString> HandleAsync(object request)
    {
        StepSignal signal = request as StepSignal ?? StepSignal.In(message);
        switch (message.Name)
        {
            case StepSignal.Start:
                await OnStartAsync(signal, request).ConfigureAwait(true);
                return ReplyTo(signal);
            case StepSignal.Cancel:
                OnCancel(signal);
                break;
            case StepSignal.Probe:
                await Work.AsChild.RepeatAnswerAsync(signal).ConfigureAwait(true);
                break;
            case StepSignal.Started:
                await OnStartedAsync(signal).ConfigureAwait(true);
                break;
            case StepSignal.Ended:
                await OnEndedAsync(signal).ConfigureAwait(true);
                break;
            case StepSignal.Next:
                await OnNextAsync(signal).ConfigureAwait(true);
                break;
            case StepSignal.Watch:
                ProbeChildren();
                break;
            case StepSignal.Resume:
                OnPutBack(signal.Awaited ?? []);
                break;
        }

        return ByteString.Empty;
    }

    /// <inheritdoc cref="TryHoldAsync"/>
    public async ValueTask<bool> TryHoldCallAsync()
    {
        if (await Work.FindAsync(message.StepTag).ConfigureAwait(true) is not { Row: var row })
        {
            return false;
        }

        // An unreadable reply is a failure too, by the type that its own method declares.
        Handler? reader = runner.Type.FindEach(row.Each, row.Answer)
            ?? runner.Type.FindStepAfterAll(runner.FindWait(row.Tag)?.Then ?? "", row.Answer, row.Count)?.Answer;
        bool isFailure = !message.Answer.HasBody
            || (row.StopsOnFailure && reader?.Decode(new Message(message) { Parts = { message } }) is IMayFail { HasFailed: true });
        return await TryHoldAsync(message.StepTag, isFailure).ConfigureAwait(true);
    }

    /// <summary>Stores the message as the end of an item. No step runs in this commit, so none can fail it.</summary>
    /// <returns>False if no fan-out is concerned.</returns>
    private async ValueTask<bool> TryHoldAsync(ulong tag, bool isFailure)
    {
        if (await Work.FindAsync(tag).ConfigureAwait(true) is not { } fanOut)
        {
            return false;
        }

        FanOutRow row = fanOut.Row;
        if (fanOut.Find(tag) is not { } item)
        {
            // After a put-back, the item has yet to be started again, and then gets this answer once more.
            return row.Phase == FanOutPhase.Open && row.Started < row.Count;
        }

        await fanOut.HoldAsync(item, message).ConfigureAwait(true);
        if (row.Phase == FanOutPhase.Open && (fanOut.HasAllAnswers || (isFailure && row.StopsOnFailure)))
        {
            WaitEnds ends = runner.Ends.WithEndBy(message.StepTag);
            bool isFirst = runner.FindWait(row.Tag) is { } wait && runner.OrderWith(wait, ends).First == wait;
            row.Phase = isFirst ? FanOutPhase.Won : FanOutPhase.Lost;
            row.EndedAt = ends.Answers.FirstOrDefault(each => each.Tag == row.Tag)?.Time ?? context.NowMs;
        }

        return true;
    }

    private static ByteString ReplyTo(StepSignal start) => ByteString.CopyFromUtf8(start.Nonce.ToString(CultureInfo.InvariantCulture));

    private async ValueTask OnStartAsync(StepSignal signal, object request)
    {
        if (Work.AsChild.IsStartedBy(signal))
        {
            await Work.AsChild.RepeatAnswerAsync(signal).ConfigureAwait(true);
            return;
        }

        if (State.Step is not null)
        {
            string stage = State.HasEnded ? "has ended" : "is running";
            throw new RefusedException($"'{context.Type.Name}/{context.Id}' {stage} already, so it cannot start as a child.");
        }

        // A parent that is put back repeats the start, perhaps long after this child has gone.
        context.Outcome.KeepsReceipt = true;
        Work.Process.Parent = new ParentRow
        {
            Key = signal.Parent,
            Tag = signal.Tag,
            Request = message.Parts[0].Name,
            Cause = context.Source.Id ?? ByteString.Empty,
            Context = message.Context,
        };
        runner.RunSteps(runner.Type.FindStart(message.Parts[0].Name)!, request);
    }

    private void OnCancel(StepSignal signal)
    {
        if (Work.AsChild.IsStartedBy(signal) && Work.Process.Parent is { IsAnswered: false, IsCancelled: false } parent)
        {
            parent.IsCancelled = true;
            Work.Leave(mustCancel: true);
            runner.Causes.Replace(parent.Cause, "cancelled");
            runner.RunSteps(runner.Type.Cancellation, answer: null);
        }
    }

    private async ValueTask OnStartedAsync(StepSignal signal)
    {
        if (message.Answer.HasRefusal || StepItems.IsReturnedStart(message))
        {
            await TryHoldAsync(signal.Tag, isFailure: true).ConfigureAwait(true);
        }
        else if (message.Answer.Body != ReplyTo(signal) && await Work.FindAsync(signal.Tag).ConfigureAwait(true) is { } fanOut
            && fanOut.Find(signal.Tag) is { } item)
        {
            // The reply is that to a start before a put-back, so the child may have told its end long ago.
            fanOut.TellChild(item, StepSignal.Probe);
        }
    }

    private async ValueTask OnEndedAsync(StepSignal signal)
    {
        bool hasResult = message.Answer.HasBody;
        bool isHeld = await TryHoldAsync(signal.Tag, isFailure: !hasResult).ConfigureAwait(true);
        if (isHeld || !hasResult || signal.IsRepeat || StepTags.DropsLateAnswer(signal.Tag))
        {
            return;
        }

        throw new RefusedException(
            "The parent no longer knows this child, and has not got its result. It was deleted, erased or put back. "
            + "Check whether the child's work must be undone, and then drop this letter.");
    }

    private async ValueTask OnNextAsync(StepSignal signal)
    {
        if (await Work.FindAsync(signal.Tag).ConfigureAwait(true) is not { } fanOut)
        {
            return;
        }

        FanOutRow row = fanOut.Row;
        fanOut.Restart();
        if (row.Phase == FanOutPhase.Left)
        {
            await fanOut.ReleaseLateAnswersAsync().ConfigureAwait(true);
            return;
        }

        if (runner.FindWait(row.Tag) is not { } wait || (runner.FindFirst(delivered: null) ?? wait) != wait)
        {
            // Another wait has won, so nothing more is started.
            fanOut.MayGoOn = false;
            return;
        }

        bool hasRunEach = await TryRunEachAsync(fanOut).ConfigureAwait(true);
        if (row.Phase == FanOutPhase.Won && !hasRunEach)
        {
            await RunNextStepAsync(fanOut, wait).ConfigureAwait(true);
        }
        else if (!fanOut.HasNextAnswer || row.Held + row.Running.Count < row.AtOnce)
        {
            // The next items run while the last answers are handed on, but they do not outrun those.
            await fanOut.StartAsync(isAlone: !hasRunEach).ConfigureAwait(true);
        }
    }

    private async ValueTask<bool> TryRunEachAsync(FanOut fanOut)
    {
        FanOutRow row = fanOut.Row;
        if (!fanOut.HasNextAnswer && row is not { Phase: FanOutPhase.Won, Each: not "" })
        {
            return false;
        }

        Handler each = runner.Type.FindEach(row.Each, row.Answer) ?? throw StepRunner.Missing($"method {row.Each}({row.Answer})");
        await foreach (Send held in fanOut.TakeAsync(row.Taken).ConfigureAwait(true))
        {
            runner.Causes.Replace(row.Cause, $"each {held.Cause.ToBase64()}");
            await runner.RunHandlerAsync(each, each.Decode(held.Message)).ConfigureAwait(true);
            return true;
        }

        return row.Phase == FanOutPhase.Won ? false : throw StepMap.Damaged();
    }

    private async ValueTask RunNextStepAsync(FanOut fanOut, StoredWait wait)
    {
        FanOutRow row = fanOut.Row;
        StepMethod step = (row.Each.Length > 0 ? runner.Type.FindStep(wait.Then) : runner.Type.FindStepAfterAll(wait.Then, row.Answer, row.Count))
            ?? throw StepRunner.Missing($"step {wait.Then}");
        var all = new Message();
        await foreach (Send held in fanOut.TakeAsync(row.Taken).ConfigureAwait(true))
        {
            all.Parts.Add(held.Message);
        }

        bool takesOne = step.Answer?.Message.GetGenericTypeDefinition() == typeof(Answer<,>);
        runner.Causes.Replace(row.Cause, "then");
        runner.RunSteps(step, step.Answer?.Decode(takesOne ? all.Parts[0] : all));
    }

    /// <summary>A child tells its own end. This finds one that could not, as after a restore that has erased it again.</summary>
    private void ProbeChildren()
    {
        foreach (FanOut fanOut in Work.Current.Where(static each => each.Row is { HasChildType: true, Phase: FanOutPhase.Open }))
        {
            foreach (RunningItem item in fanOut.Row.Running.Where(static each => !each.IsUnsent))
            {
                fanOut.TellChild(item, StepSignal.Probe);
            }

            Work.WatchChildren(context.Now - State.StepSince.GetValueOrDefault(), fanOut.Row.Context);
        }
    }

    /// <summary>
    /// Only a put-back of release 0.6.0 has set this timer. Its line held some of the running calls, or none.
    /// </summary>
    private void OnPutBack(ulong[] awaited)
    {
        foreach (FanOut fanOut in Work.Current)
        {
            foreach (RunningItem item in fanOut.Row.HasChildType || awaited is not [] ? fanOut.Row.Running : [])
            {
                item.IsUnsent = !awaited.Contains(item.Tag);
            }

            fanOut.Restart();
        }

        ProbeChildren();
    }
}
