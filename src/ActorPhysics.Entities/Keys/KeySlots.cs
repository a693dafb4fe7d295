using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>
/// Gives the calls of one run on one entity, or its transactions, their receipts. The receipts of a series have the
/// numbers 0, 1, 2 without a gap, so a repeat can find all of them, in whichever order it makes its steps.
/// Thread-safe.
/// </summary>
internal sealed class KeySlots
{
    private readonly Dictionary<string, Series> _series = new(StringComparer.Ordinal);
    private Task _last = Task.CompletedTask;

    public async Task<T> RunAsync<T>(Func<ValueTask<string>> nameSeries, KeyUse use, KeyedStep<T> step)
    {
        var done = new TaskCompletionSource();
        await Interlocked.Exchange(ref _last, done.Task).ConfigureAwait(false);
        Series? series = null;
        try
        {
            string name = await nameSeries().ConfigureAwait(false);
            series = _series.GetValueOrDefault(name) ?? (_series[name] = new Series(name));
            use.Place = series.Place;
            return await series.RunAsync(use, step).ConfigureAwait(false);
        }
        finally
        {
            series?.Place += step.TakesPlace ? 1u : 0;
            done.SetResult();
        }
    }

    /// <summary>
    /// An endpoint may make a call before it has read the body in one run, and after that in another.
    /// </summary>
    private static bool AreOfSameRequest(KeyUse one, KeyUse other) =>
        one.Request == other.Request && (one.Body == other.Body || one.Body.IsEmpty || other.Body.IsEmpty);

    private sealed class Series(string name)
    {
        // What earlier runs have stored, and no step of this one has repeated.
        private readonly List<StoredStep> _unmatched = [];
        private int _nextSlot;

        public uint Place { get; set; }

        public async Task<T> RunAsync<T>(KeyUse use, KeyedStep<T> step)
        {
            for (int tried = 0; ;)
            {
                for (; tried < _unmatched.Count; tried++)
                {
                    if (await TryRepeatAsync(tried, use, step).ConfigureAwait(false) is { } repeated)
                    {
                        return repeated.Result;
                    }
                }

                // A step that an earlier run had made by now is missing, so this one may be that step in another form.
                bool isDisplacing =
                    _unmatched.Exists(each => each.Use.Place <= use.Place || !AreOfSameRequest(each.Use, use));
                var slot = ByteString.CopyFromUtf8($"{name}{_nextSlot}");
                if (!isDisplacing && await TryRunAsync(slot, use, step).ConfigureAwait(false) is { } done)
                {
                    return done.Result;
                }

                if (await step.ReadAsync(slot).ConfigureAwait(false) is not { } receipt)
                {
                    return await step.RunDisplacedAsync(slot).ConfigureAwait(false);
                }

                _unmatched.Add(new StoredStep(slot, KeyUse.Parser.ParseFrom(receipt.Fingerprint), receipt));
                _nextSlot++;
            }
        }

        private async Task<KeyedStep<T>.Done?> TryRunAsync<T>(ByteString slot, KeyUse use, KeyedStep<T> step)
        {
            try
            {
                return await step.TryRunAsync(slot, use).ConfigureAwait(false);
            }
            finally
            {
                _nextSlot += step.HasUsedSlot ? 1 : 0;
            }
        }

        private async Task<KeyedStep<T>.Done?> TryRepeatAsync<T>(int index, KeyUse use, KeyedStep<T> step)
        {
            try
            {
                StoredStep earlier = _unmatched[index];
                return AreOfSameRequest(earlier.Use, use)
                    ? await step.TryRepeatAsync(earlier, use).ConfigureAwait(false)
                    : null;
            }
            finally
            {
                if (step.HasUsedSlot)
                {
                    _unmatched.RemoveAt(index);
                }
            }
        }
    }
}
